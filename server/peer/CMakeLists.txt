# Frames without a socket: the transport, the simulator's network and the fuzzer share them.
keelson_library(keelson_server_peer_codec
  SRCS channel.cc decode.cc encode.cc frame_reader.cc handshake.cc peer_url.cc
  DEPS keelson_base keelson_raft keelson_proto absl::status absl::statusor absl::strings absl::span)

keelson_library(keelson_server_peer
  SRCS acceptor.cc asio_peer_network.cc dialer.cc incoming_connection.cc member_inquiry.cc notices.cc
       outgoing_connection.cc peer_links.cc tcp_stream.cc tls_stream.cc unix_acceptor.cc
  DEPS keelson_server_peer_codec keelson_tls keelson_server_loop keelson_rpc keelson_asio)
