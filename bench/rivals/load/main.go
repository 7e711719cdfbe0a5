// One load generator for all products, so that none benefits from a faster language. It prints its results as JSON.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"runtime"
	"runtime/debug"
	"sort"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A client is one connection with one session. Any error exits the process, except that put returns it.
type client interface {
	lock(key string) (unlock func())
	create(key string)
	put(key, value string) error
	close()
}

// A watcher sends each new value of a key to a channel. Its watch is set when the call returns.
type watcher interface {
	watch(key string, values chan<- string)
}

type results map[string]float64

const sessionSeconds = 30

var (
	protocol = flag.String("protocol", "", "quorate, etcd or valkey; the arguments are the addresses, with the leader's last")
	scenario = flag.String("scenario", "", "the load to run")
	duration = flag.Duration("duration", time.Second, "the duration of the measurement")
	leader   = flag.Int("leader", 0, "the leader's process id")
	runKey   = fmt.Sprintf("%x", time.Now().UnixNano())
	payload  = fmt.Sprintf("%0100d", 0)
	dialers  = map[string]func(address string) client{"quorate": dialQuorate, "etcd": dialEtcd, "valkey": dialValkey}
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func inParallel(count int, work func(index int)) {
	var group sync.WaitGroup
	group.Add(count)
	for i := 0; i < count; i++ {
		go func(index int) {
			defer group.Done()
			work(index)
		}(i)
	}
	group.Wait()
}

// measure has each worker repeat an operation for the duration.
func measure(workers int, operation func(worker int)) results {
	var mutex sync.Mutex
	var latencies []float64
	start := time.Now()
	inParallel(workers, func(worker int) {
		for time.Since(start) < *duration {
			sent := time.Now()
			operation(worker)
			mutex.Lock()
			latencies = append(latencies, 1000*time.Since(sent).Seconds())
			mutex.Unlock()
		}
	})
	count := len(latencies)
	rate := float64(count) / time.Since(start).Seconds()
	sort.Float64s(latencies)
	return results{"count": float64(count), "rate": rate, "p50": latencies[count/2], "p99": latencies[count*99/100]}
}

// sameLock counts handovers separately from acquisitions, because an unfair lock often returns to its previous holder.
func sameLock(clients []client) results {
	var holders, lastHolder, handovers atomic.Int64
	measured := measure(len(clients), func(worker int) {
		unlock := clients[worker].lock(runKey)
		if holders.Add(1) != 1 {
			log.Fatal("the lock has two holders")
		}
		if lastHolder.Swap(int64(worker)) != int64(worker) {
			handovers.Add(1)
		}
		runtime.Gosched() // Gives a second holder the chance to be detected.
		holders.Add(-1)
		unlock()
	})
	measured["handovers"] = measured["rate"] * float64(handovers.Load()) / measured["count"]
	return measured
}

func newLocks(clients []client) results {
	var keys atomic.Int64
	return measure(len(clients), func(worker int) {
		unlock := clients[worker].lock(fmt.Sprint(runKey, "-", keys.Add(1)))
		unlock()
	})
}

func writes(clients []client, workers int) results {
	keys := make([]string, workers)
	inParallel(workers, func(worker int) {
		keys[worker] = fmt.Sprint(runKey, "-", worker)
		clients[worker%len(clients)].create(keys[worker])
	})
	return measure(workers, func(worker int) { check(clients[worker%len(clients)].put(keys[worker], payload)) })
}

// fanOut measures the time from sending a write until every watcher has the new value.
func fanOut(clients []client) results {
	writer, watchers := clients[0], clients[1:]
	writer.create(runKey)
	values := make(chan string, len(watchers))
	inParallel(len(watchers), func(index int) { watchers[index].(watcher).watch(runKey, values) })
	return measure(1, func(int) {
		value := fmt.Sprintf("%0100d", time.Now().UnixNano())
		check(writer.put(runKey, value))
		for range watchers {
			if <-values != value {
				log.Fatal("a watcher received a stale value")
			}
		}
	})
}

// failover signals the leader, and starts a write every 5 ms until one succeeds. So no client timeout adds to the result.
func failover(follower client, signal syscall.Signal) results {
	if *leader <= 0 {
		log.Fatal("this scenario needs -leader")
	}
	follower.create(runKey)
	time.Sleep(time.Duration(500+rand.Intn(100)) * time.Millisecond) // Picks a random moment between two heartbeats.
	check(syscall.Kill(*leader, signal))
	start, succeeded := time.Now(), make(chan bool)
	for {
		select {
		case <-succeeded:
			return results{"pause": 1000 * time.Since(start).Seconds()}
		case <-time.After(5 * time.Millisecond):
			go func() {
				if follower.put(runKey, payload) == nil {
					succeeded <- true
				}
			}()
		}
	}
}

var scenarios = map[string]struct {
	connections int
	run         func([]client) results
}{
	"handover":   {10, sameLock},
	"lock-one":   {1, sameLock},
	"lock-new":   {1, newLocks},
	"write-one":  {1, func(clients []client) results { return writes(clients, 1) }},
	"write-many": {12, func(clients []client) results { return writes(clients, 384) }},
	"fan-out":    {1 + 150, fanOut},
	"kill":       {1, func(clients []client) results { return failover(clients[0], syscall.SIGKILL) }},
	"freeze":     {1, func(clients []client) results { return failover(clients[0], syscall.SIGSTOP) }},
}

func main() {
	flag.Parse()
	rand.Seed(time.Now().UnixNano())
	debug.SetGCPercent(800) // Leaves more CPU time to the servers.
	time.AfterFunc(*duration+20*time.Second, func() { log.Fatal("the scenario timed out") })
	clients := make([]client, scenarios[*scenario].connections)
	inParallel(len(clients), func(index int) { clients[index] = dialers[*protocol](flag.Arg(index % flag.NArg())) })
	check(json.NewEncoder(os.Stdout).Encode(scenarios[*scenario].run(clients)))
	inParallel(len(clients), func(index int) { clients[index].close() })
}
