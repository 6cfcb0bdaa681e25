module keelson.tests/go-etcd

go 1.16

require (
	github.com/coreos/go-etcd v2.0.0+incompatible
	github.com/ugorji/go v1.1.1
)
