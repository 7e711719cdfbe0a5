// Measures how long the Go client takes to reach a server that serves it. It tries the servers in order until a write is
// acknowledged. Run as `arrival SESSION_MILLISECONDS HOST:PORT,HOST:PORT,...`.
package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

// Keeps the order of the servers, which the library would shuffle. Like the library, it requests a pause after each round.
type inOrder struct {
	servers []string
	tried   int
}

func (o *inOrder) Init([]string) error { return nil }
func (o *inOrder) Len() int            { return len(o.servers) }
func (o *inOrder) Connected()          { o.tried = 0 }
func (o *inOrder) Next() (string, bool) {
	server := o.servers[o.tried%len(o.servers)]
	o.tried++
	return server, o.tried > 1 && o.tried%len(o.servers) == 1
}

func main() {
	session, err := strconv.Atoi(os.Args[1])
	if err != nil {
		panic(err)
	}
	servers := strings.Split(os.Args[2], ",")
	began := time.Now()
	client, _, err := zk.Connect(servers, time.Duration(session)*time.Millisecond, zk.WithHostProvider(&inOrder{servers: servers}))
	if err != nil {
		panic(err)
	}
	for {
		_, err = client.Create("/arrival-", nil, zk.FlagEphemeral|zk.FlagSequence, zk.WorldACL(zk.PermAll))
		if err == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Printf("served after %d ms\nVERDICT ok\n", time.Since(began).Milliseconds())
}
