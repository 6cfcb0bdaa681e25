keelson_library(keelson_drbd_model SRCS drbd_model.cc drbd_model_calls.cc DEPS absl::status absl::statusor)
