package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand"
	"path"
	"sync/atomic"
)

const (
	opCreate, opDelete, opGetData, opSetData, opGetChildren, opSync, opCreateContainer, opClose = 1, 2, 4, 5, 8, 9, 19, -11

	persistent, ephemeralSequential, container   = 0, 3, 4
	eventXid, anyVersion, noNode, allPermissions = -1, -1, -101, 31
)

// quorate speaks ZooKeeper's protocol itself, because the Go client cannot pipeline requests in order as the .NET client does.
type quorate struct {
	pipeline[reply]
	events         chan string // the paths of triggered watches
	xid            atomic.Int32
	expectsNewPath bool
}

type reply struct {
	*bytes.Buffer
	code int
}

func (r reply) readInt() int       { return int(int32(binary.BigEndian.Uint32(r.Next(4)))) }
func (r reply) readString() string { return string(r.Next(r.readInt())) }

func (r reply) checked() reply {
	if r.code != 0 {
		check(fmt.Errorf("ZooKeeper error %d", r.code))
	}
	return r
}

func frame(fields ...any) []byte {
	buffer := bytes.NewBuffer(make([]byte, 4, 256))
	for _, field := range fields {
		switch value := field.(type) {
		case int:
			binary.Write(buffer, binary.BigEndian, int32(value))
		case string:
			binary.Write(buffer, binary.BigEndian, int32(len(value)))
			buffer.WriteString(value)
		default:
			binary.Write(buffer, binary.BigEndian, value)
		}
	}
	binary.BigEndian.PutUint32(buffer.Bytes(), uint32(buffer.Len()-4))
	return buffer.Bytes()
}

func dialQuorate(address string) client {
	c := &quorate{pipeline: dialPipeline[reply](address), events: make(chan string, 16)}
	go c.receive()
	version, lastZxid, sessionID, password := 0, int64(0), int64(0), string(make([]byte, 16))
	<-c.send(frame(version, lastZxid, 1000*sessionSeconds, sessionID, password))
	return c
}

func (c *quorate) receive() {
	var length int32
	for binary.Read(c.reader, binary.BigEndian, &length) == nil {
		body := make([]byte, length)
		_, err := io.ReadFull(c.reader, body)
		check(err)
		r := reply{Buffer: bytes.NewBuffer(body)}
		xid := r.readInt()
		r.Next(8) // the zxid
		r.code = r.readInt()
		if xid != eventXid { // The handshake reply passes too: it starts with protocol version 0.
			c.complete(r)
			continue
		}
		r.Next(8) // the event type and the session state
		c.events <- r.readString()
	}
}

func (c *quorate) request(op int, fields ...any) <-chan reply {
	return c.send(frame(append([]any{c.xid.Add(1), op}, fields...)...))
}

func (c *quorate) call(op int, fields ...any) reply { return (<-c.request(op, fields...)).checked() }

func (c *quorate) requestCreate(op int, znode string, kind int) <-chan reply {
	data := ""
	if kind == ephemeralSequential {
		data = "web-1, process 4711" // The .NET client identifies each contender like this.
	}
	return c.request(op, znode, data, 1, allPermissions, "world", "anyone", kind)
}

// lock sends the requests of kernel/core/recipes/Contender.cs, for a session with one contender.
func (c *quorate) lock(key string) func() {
	queue := "/locks/" + key
	own := c.join(queue)
	verified, listed := c.request(opGetData, own, true), c.request(opGetChildren, queue, false)
	(<-verified).checked()
	for ahead := predecessor(own, (<-listed).checked()); ahead != ""; ahead = predecessor(own, c.call(opGetChildren, queue, false)) {
		if watched := <-c.request(opGetData, ahead, true); watched.code != noNode {
			watched.checked()
			<-c.events
		}
	}
	return func() {
		c.call(opDelete, own, anyVersion)
		<-c.events // The watch on the holder's own znode fires before the reply.
	}
}

// join creates the contender's znode. As with NewPathGuess.cs, a session whose previous path was new pipelines the parent's create.
func (c *quorate) join(queue string) string {
	prefix := fmt.Sprintf("%s/_c_%036x-lock-", queue, rand.Uint64())
	var parent <-chan reply
	if c.expectsNewPath {
		parent = c.requestCreate(opCreateContainer, queue, container)
	}
	created := <-c.requestCreate(opCreate, prefix, ephemeralSequential)
	for created.code == noNode {
		c.requestCreate(opCreateContainer, path.Dir(queue), container)
		parent = c.requestCreate(opCreateContainer, queue, container)
		created = <-c.requestCreate(opCreate, prefix, ephemeralSequential)
	}
	c.expectsNewPath = parent != nil && (<-parent).code == 0
	return created.checked().readString()
}

// predecessor returns the path of the contender directly ahead, or "" if there is none.
func predecessor(own string, children reply) (ahead string) {
	sequence := func(name string) string { return name[len(name)-10:] }
	for count := children.readInt(); count > 0; count-- {
		name := children.readString()
		isCloser := ahead == "" || sequence(name) > sequence(ahead)
		if isCloser && sequence(name) < sequence(own) {
			ahead = path.Dir(own) + "/" + name
		}
	}
	return ahead
}

func (c *quorate) create(key string) { (<-c.requestCreate(opCreate, "/"+key, persistent)).checked() }
func (c *quorate) close()            { c.call(opClose) }

func (c *quorate) put(key, value string) error {
	if r := <-c.request(opSetData, "/"+key, value, anyVersion); r.code != 0 {
		return fmt.Errorf("ZooKeeper error %d", r.code)
	}
	return nil
}

// watch reads the znode after each event, because a ZooKeeper event carries no value.
func (c *quorate) watch(key string, values chan<- string) {
	c.call(opSync, "/")
	c.call(opGetData, "/"+key, true)
	go func() {
		for znode := range c.events {
			values <- c.call(opGetData, znode, true).readString()
		}
	}()
}
