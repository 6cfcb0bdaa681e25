module keelson.tests/confd

go 1.16

require (
	github.com/kelseyhightower/confd v0.16.0
	github.com/coreos/etcd v3.3.4+incompatible
	github.com/coreos/go-semver v0.2.0
	github.com/ugorji/go v1.1.1
	github.com/BurntSushi/toml v0.3.0
	github.com/aws/aws-sdk-go v1.13.41
	github.com/fsnotify/fsnotify v1.4.7
	github.com/garyburd/redigo v1.6.0
	github.com/go-ini/ini v1.36.0
	github.com/hashicorp/consul v1.0.7
	github.com/hashicorp/serf v0.8.1
	github.com/hashicorp/vault v0.10.4
	github.com/kelseyhightower/memkv v0.1.1
	github.com/sirupsen/logrus v1.0.5
	github.com/samuel/go-zookeeper v0.0.0-20180130194729-c4fab1ac1bec
)

replace google.golang.org/grpc => google.golang.org/grpc v1.11.3
