# Generates C++ from every .proto below. Include them as "proto/etcd/rpc.pb.h".
set(gen ${PROJECT_BINARY_DIR}/gen)
file(MAKE_DIRECTORY ${gen})

# keelson_proto_gen(OUT_VAR [GRPC] files...): sources generated from files relative to the root.
function(keelson_proto_gen out)
  cmake_parse_arguments(ARG "GRPC" "" "" ${ARGN})
  set(sources)
  foreach(file ${ARG_UNPARSED_ARGUMENTS})
    string(REGEX REPLACE "\\.proto$" "" stem ${file})
    if(ARG_GRPC)
      # The plugin that gRPC's CMake package names cannot run in a cross build.
      find_program(KEELSON_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)
      set(outputs ${gen}/${stem}.grpc.pb.cc ${gen}/${stem}.grpc.pb.h)
      set(flags --grpc_out=${gen} --plugin=protoc-gen-grpc=${KEELSON_GRPC_PLUGIN})
    else()
      set(outputs ${gen}/${stem}.pb.cc ${gen}/${stem}.pb.h)
      set(flags --cpp_out=${gen})
    endif()
    add_custom_command(
      OUTPUT ${outputs}
      COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} ${flags} ${PROJECT_SOURCE_DIR}/${file}
      DEPENDS ${PROJECT_SOURCE_DIR}/${file})
    list(APPEND sources ${outputs})
  endforeach()
  # They are compiled as one. protoc gives two tables the same names in every file.
  set(text "")
  foreach(source ${sources})
    file(RELATIVE_PATH path ${gen} ${source})
    string(MAKE_C_IDENTIFIER ${path} own)
    if(path MATCHES "\\.cc$")
      string(APPEND text "#define schemas schemas_${own}\n#define file_default_instances instances_${own}\n"
        "#include \"${path}\"\n#undef schemas\n#undef file_default_instances\n")
    endif()
  endforeach()
  set(batch ${CMAKE_CURRENT_BINARY_DIR}/${out}.cc)
  file(CONFIGURE OUTPUT ${batch} CONTENT "${text}" @ONLY)
  set_source_files_properties(${sources} PROPERTIES HEADER_FILE_ONLY ON)
  set(${out} ${batch} ${sources} PARENT_SCOPE)
endfunction()

set(services proto/etcd/rpc.proto proto/etcd/v3lock.proto proto/etcd/v3election.proto)
file(GLOB messages RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS
  ${PROJECT_SOURCE_DIR}/proto/etcd/*.proto ${PROJECT_SOURCE_DIR}/proto/grpc/*.proto
  ${PROJECT_SOURCE_DIR}/proto/keelson/*.proto)
include(RpcNames)
keelson_rpc_names(${gen}/proto/rpc_names.inc ${messages})

# An object for each folder: a program that has gRPC's own messages must not get our copies too.
foreach(folder etcd grpc keelson)
  set(files ${messages})
  list(FILTER files INCLUDE REGEX "^proto/${folder}/")
  keelson_proto_gen(${folder}_messages ${files})
endforeach()
add_library(keelson_proto STATIC ${etcd_messages} ${grpc_messages} ${keelson_messages})
target_include_directories(keelson_proto SYSTEM PUBLIC ${gen})
target_link_libraries(keelson_proto PUBLIC protobuf::libprotobuf)
target_compile_options(keelson_proto PRIVATE $<$<CONFIG:Release>:-g0>)

if(KEELSON_WITH_GRPC AND PROJECT_IS_TOP_LEVEL)
  keelson_proto_gen(service_sources GRPC ${services})
  add_library(keelson_proto_grpc STATIC ${service_sources})
  target_link_libraries(keelson_proto_grpc PUBLIC keelson_proto gRPC::grpc++)
  target_compile_options(keelson_proto_grpc PRIVATE $<$<CONFIG:Release>:-O0 -g0>)  # for tests
endif()
