// Command etcd is the unchanged server. Debian and conda-forge only have version 3.4, and
// `go install` refuses etcd's own module.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
