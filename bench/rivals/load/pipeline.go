package main

import (
	"bufio"
	"net"
)

// A pipeline sends requests in batches, without waiting for replies. The server must reply in order.
type pipeline[Reply any] struct {
	reader           *bufio.Reader
	queued, inFlight chan call[Reply]
}

type call[Reply any] struct {
	request []byte
	reply   chan Reply
}

func dialPipeline[Reply any](address string) pipeline[Reply] {
	connection, err := net.Dial("tcp", address)
	check(err)
	p := pipeline[Reply]{bufio.NewReader(connection), make(chan call[Reply], 1024), make(chan call[Reply], 1024)}
	go func() {
		writer := bufio.NewWriter(connection)
		for next := range p.queued {
			p.inFlight <- next
			writer.Write(next.request) // Flush reports any error.
			if len(p.queued) == 0 {
				check(writer.Flush())
			}
		}
	}()
	return p
}

func (p pipeline[Reply]) send(request []byte) <-chan Reply {
	reply := make(chan Reply, 1)
	p.queued <- call[Reply]{request, reply}
	return reply
}

func (p pipeline[Reply]) complete(reply Reply) { (<-p.inFlight).reply <- reply }
