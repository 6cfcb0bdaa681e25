module keelson.tests/flannel

go 1.16

require (
	github.com/flannel-io/flannel v0.17.0
)

replace (
	github.com/dgrijalva/jwt-go => github.com/golang-jwt/jwt/v4 v4.2.0
	google.golang.org/grpc => google.golang.org/grpc v1.29.0
)
