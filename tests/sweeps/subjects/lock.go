// Takes the lock of the Go client in turns. Usage: lock retry|exit, which is what it does after an error.
package main

import (
	"log"
	"os"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

func takeTurn(client *zk.Conn) error {
	lock := zk.NewLock(client, "/billing", zk.WorldACL(zk.PermAll))
	if err := lock.Lock(); err != nil {
		return err
	}
	log.Println("billing a customer")
	time.Sleep(300 * time.Millisecond)
	return lock.Unlock()
}

func main() {
	client, _, err := zk.Connect([]string{os.Getenv("QUORATE_SERVER")}, 10*time.Second)
	for err == nil || os.Args[1] == "retry" {
		if err = takeTurn(client); err != nil {
			log.Println(err)
			time.Sleep(300 * time.Millisecond)
		}
	}
	os.Exit(1)
}
