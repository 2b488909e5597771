//go:build cgo && linux

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"regexp"
	"slices"
	"syscall"
	"time"
)

func main() {
	t := &token{}
	socket := flag.String("socket", "", "套接字路径 / `path` of the socket; its owner and group may sign")
	flag.StringVar(&t.module, "module", "", "厂商的 PKCS#11 库 / the vendor's PKCS#11 `library`")
	flag.StringVar(&t.label, "token", "", "令牌标签 / `label` of the token")
	flag.StringVar(&t.pinFile, "pin-file", "", "存放用户口令的文件 / `file` with the user PIN, mode 0600, in a writable directory")
	if flag.Parse(); slices.Contains([]string{*socket, t.module, t.label, t.pinFile}, "") || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := serve(*socket, t); err != nil {
		fmt.Fprintln(os.Stderr, "dengbei-signer:", err)
		os.Exit(1)
	}
}

type request struct {
	Version                   int
	Operation, Key, Algorithm string
	Message                   []byte
}

type reply struct {
	PublicKey []byte  `json:"public_key,omitempty"`
	Signature []byte  `json:"signature,omitempty"`
	Error     refusal `json:"error,omitempty"`
	Detail    string  `json:"detail,omitempty"`
}

// refusal is an error code of the protocol.
type refusal string

func (r refusal) Error() string { return string(r) }

const errPIN, errNoKey, errUnsupported, errDevice refusal = "pin", "no_key", "unsupported", "device"

const timeout, maxRequestBytes = 10 * time.Second, 64 << 20

// keyLabel keeps callers away from other programs' keys in the same token.
var keyLabel = regexp.MustCompile(`^dengbei-[a-z0-9-]{1,56}$`)

func serve(socket string, t *token) error {
	if conn, err := net.Dial("unix", socket); err == nil {
		return errors.Join(fmt.Errorf("another signer listens at %s", socket), conn.Close())
	}
	if info, err := os.Lstat(socket); err == nil && info.Mode().Type() == os.ModeSocket { // left by a kill
		_ = os.Remove(socket)
	}
	mask := syscall.Umask(0o117)
	l, err := net.Listen("unix", socket)
	syscall.Umask(mask)
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			go answer(conn, t)
		}
	}
	return err
}

func answer(conn net.Conn, t *token) {
	defer conn.Close()
	var r request
	var out reply
	err := conn.SetDeadline(time.Now().Add(timeout))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxRequestBytes)).Decode(&r)
	}
	if err != nil || r.Version != 1 || r.Algorithm != "ed25519" || !keyLabel.MatchString(r.Key) {
		err = fmt.Errorf("%w: want version 1, ed25519 and a key of dengbei", errUnsupported)
	} else {
		out, err = t.do(r)
	}
	if err != nil {
		code, _ := errors.AsType[refusal](err)
		out = reply{Error: cmp.Or(code, errDevice), Detail: err.Error()}
	} else if r.Operation != "sign" {
		slog.Info(r.Operation, "key", r.Key)
	}
	_ = json.NewEncoder(conn).Encode(out) // a node that gets no answer asks again
}
