package main

import (
	"fmt"
	"log"
	"math/rand"
	"strconv"
	"strings"
)

// Deletes the lock if the caller still owns it, and wakes one waiter. With polling, the retry interval would decide the handover rate.
const unlockScript = `if redis.call('get', KEYS[1]) ~= ARGV[1] then return redis.error_reply('the lock was lost') end
redis.call('del', KEYS[1], KEYS[2])
redis.call('lpush', KEYS[2], 1)
return redis.call('pexpire', KEYS[2], 100)`

type valkey struct {
	pipeline[string]
	unlockHash string
}

func dialValkey(address string) client {
	c := &valkey{pipeline: dialPipeline[string](address)}
	go func() {
		for {
			c.complete(c.readReply())
		}
	}()
	c.unlockHash = c.call("SCRIPT", "LOAD", unlockScript)
	return c
}

// readReply returns the last line of a reply. No value in this benchmark contains a line break.
func (c *valkey) readReply() string {
	line, err := c.reader.ReadString('\n')
	check(err)
	line = strings.TrimSpace(line)
	switch {
	case line[0] == '-':
		log.Fatal(line)
	case line[0] == '$' && line != "$-1":
		return c.readReply()
	case line[0] == '*':
		for count, _ := strconv.Atoi(line[1:]); count > 0; count-- {
			line = c.readReply()
		}
	}
	return line
}

func (c *valkey) call(words ...string) string {
	request := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
	}
	return <-c.send(request)
}

func (c *valkey) lock(key string) func() {
	token, signal := fmt.Sprint(rand.Uint64()), key+":released"
	for c.call("SET", key, token, "NX", "EX", strconv.Itoa(sessionSeconds)) != "+OK" {
		c.call("BLPOP", signal, "1")
	}
	return func() { c.call("EVALSHA", c.unlockHash, "2", key, signal, token) }
}

func (c *valkey) create(key string) { c.call("SET", key, "") }
func (c *valkey) close()            {}

func (c *valkey) put(key, value string) error {
	c.call("SET", key, value)
	return nil
}
