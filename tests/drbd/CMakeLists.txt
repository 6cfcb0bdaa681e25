keelson_library(keelson_drbd_verbs SRCS verbs.cc DEPS keelson_base)

add_executable(drbd_probe drbd_probe.cc)
target_link_libraries(drbd_probe PRIVATE keelson_drbd keelson_drbd_verbs)

keelson_test(drbd_test
  SRCS handler_test.cc model_contract_test.cc parsers_test.cc
  DEPS keelson_drbd keelson_drbd_model keelson_drbd_verbs)
