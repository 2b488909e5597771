// Package signer is the node's client for a program that signs with keys in a device. docs/formats/signer.md has the protocol.
package signer

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/emmansun/gmsm/sm2"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Algorithm is a signature algorithm, as the protocol names it.
type Algorithm string

// The algorithms.
const (
	Ed25519 Algorithm = "ed25519"
	SM2     Algorithm = "sm2"
)

// Request is one line to the signer.
type Request struct {
	Version   int       `json:"version"`
	Operation string    `json:"operation"`
	Key       string    `json:"key"`
	Algorithm Algorithm `json:"algorithm"`
	Message   []byte    `json:"message,omitempty"`
}

// Reply is its answer.
type Reply struct {
	PublicKey []byte `json:"public_key,omitempty"`
	Signature []byte `json:"signature,omitempty"`
	Error     string `json:"error,omitempty"`
	Detail    string `json:"detail,omitempty"`
}

const timeout, maxReplyBytes = 10 * time.Second, 16 << 10

// Key is a key in a device. Errors of its methods match [rpc.ErrSigner].
type Key struct {
	Socket, Label string
	Algorithm     Algorithm
	Public        []byte
}

// Create has the device make the key unless it has it, sets Public, and tries a signature.
func (k *Key) Create() error {
	reply, err := k.call("create", nil)
	if err != nil {
		return err
	}
	k.Public = reply.PublicKey
	return k.Probe()
}

// Probe signs a statement that means nothing.
func (k *Key) Probe() error {
	_, err := k.Sign([]byte("dengbei/signer-probe/v1\n"))
	return err
}

// Sign returns a signature that it has verified.
func (k *Key) Sign(statement []byte) ([]byte, error) {
	reply, err := k.call("sign", statement)
	if err == nil && !k.verifies(statement, reply.Signature) {
		return nil, message.New("signer.wrong", "key", k.Label).Wrap(rpc.ErrSigner)
	}
	return reply.Signature, err
}

func (k *Key) verifies(statement, signature []byte) bool {
	if k.Algorithm == Ed25519 {
		return len(k.Public) == ed25519.PublicKeySize && ed25519.Verify(k.Public, statement, signature)
	}
	public, err := sm2.NewPublicKey(k.Public)
	return err == nil && sm2.VerifyASN1WithSM2(public, nil, statement, signature)
}

// Destroy removes the key from the device, if it is there.
func (k *Key) Destroy() error {
	_, err := k.call("destroy", nil)
	return err
}

func (k *Key) call(operation string, statement []byte) (Reply, error) {
	reply, err := k.exchange(Request{Version: 1, Operation: operation, Key: k.Label, Algorithm: k.Algorithm, Message: statement})
	var cause *message.Message
	switch {
	case k.Socket == "":
		cause = message.New("signer.unconfigured")
	case err != nil:
		cause, reply.Detail = message.New("signer.silent", "path", k.Socket), err.Error()
	case reply.Error == "":
		return reply, nil
	case reply.Error == "pin":
		cause = message.New("signer.pin")
	case reply.Error == "no_key":
		cause = message.New("signer.no_key", "key", k.Label)
	case reply.Error == "unsupported":
		cause = message.New("signer.unsupported", "name", string(k.Algorithm))
	default:
		cause = message.New("signer.device")
	}
	return Reply{}, cause.Wrap(fmt.Errorf("%.300q: %w", reply.Detail, rpc.ErrSigner))
}

func (k *Key) exchange(r Request) (reply Reply, _ error) {
	conn, err := net.DialTimeout("unix", k.Socket, timeout)
	if err != nil {
		return reply, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return reply, err
	}
	if err = json.NewEncoder(conn).Encode(r); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxReplyBytes)).Decode(&reply)
	}
	return reply, err
}
