// CoreDNS with only the plugin that reads SkyDNS's keys.
package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/etcd"
)

func main() { coremain.Run() }
