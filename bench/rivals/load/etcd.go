package main

import (
	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// etcd uses the official client and its lock recipe. All locks of a client share one lease.
type etcd struct {
	*clientv3.Client
	session *concurrency.Session
}

func dialEtcd(address string) client {
	connection, err := clientv3.NewFromURL(address)
	check(err)
	session, err := concurrency.NewSession(connection, concurrency.WithTTL(sessionSeconds))
	check(err)
	return etcd{connection, session}
}

func (c etcd) lock(key string) func() {
	mutex := concurrency.NewMutex(c.session, "/locks/"+key)
	check(mutex.Lock(c.Ctx()))
	return func() { check(mutex.Unlock(c.Ctx())) }
}

func (c etcd) create(key string) { check(c.put(key, "")) }
func (c etcd) close()            { c.session.Close() }

func (c etcd) put(key, value string) error {
	_, err := c.Put(c.Ctx(), key, value)
	return err
}

func (c etcd) watch(key string, values chan<- string) {
	_, err := c.Get(c.Ctx(), key) // Waits until this member has applied the key's creation.
	check(err)
	responses := c.Watch(c.Ctx(), key, clientv3.WithCreatedNotify())
	<-responses
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				values <- string(event.Kv.Value)
			}
		}
	}()
}
