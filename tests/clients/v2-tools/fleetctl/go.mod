module keelson.tests/fleetctl

go 1.16

require (
	github.com/coreos/fleet v1.0.0
	github.com/coreos/etcd v3.3.4+incompatible
	github.com/coreos/go-semver v0.2.0
	github.com/ugorji/go v1.1.1
	github.com/coreos/go-systemd v0.0.0-20190321100706-95778dfbb74e
	github.com/jonboulle/clockwork v0.2.2
	github.com/prometheus/client_golang v0.9.2
	google.golang.org/api v0.1.0
)
