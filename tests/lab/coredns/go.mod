module lab/coredns

go 1.19

require github.com/coredns/coredns v1.10.1
