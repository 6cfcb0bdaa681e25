keelson_test(budget_test SRCS budget_test.cc DEPS keelson_budget keelson_rpc_wire)
