//go:build cgo && linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"unicode"

	"github.com/miekg/pkcs11"

	"dengbei/registry/text/typed"
)

// token is a session with a token, which is opened again after a fault of the device.
type token struct {
	module, label, pinFile string

	mu      sync.Mutex  // guards the rest, held during an operation
	library *pkcs11.Ctx // nil while there is no session
	session pkcs11.SessionHandle
	refused bool // the PIN was wrong
}

func (t *token) do(r request) (out reply, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.library == nil {
		err = t.open()
	}
	switch {
	case err != nil:
	case r.Operation == "create":
		out.PublicKey, err = t.create(r.Key)
	case r.Operation == "sign":
		out.Signature, err = t.sign(r.Key, r.Message)
	case r.Operation == "destroy":
		err = t.destroy(r.Key)
	default:
		return out, errUnsupported
	}
	if errors.Is(err, pkcs11.Error(pkcs11.CKR_MECHANISM_INVALID)) {
		err = fmt.Errorf("%w: %w", errUnsupported, err)
	}
	if err != nil && t.library != nil {
		_ = t.library.Finalize()
		t.library.Destroy()
		t.library = nil
	}
	return out, err
}

func (t *token) open() error {
	if t.library = pkcs11.New(t.module); t.library == nil {
		return fmt.Errorf("%s cannot be loaded", t.module)
	}
	if err := t.library.Initialize(); err != nil {
		return err
	}
	slots, err := t.library.GetSlotList(true)
	for _, slot := range slots {
		info, err := t.library.GetTokenInfo(slot)
		if err != nil || info.Label != t.label {
			continue
		}
		if info.Flags&(pkcs11.CKF_USER_PIN_FINAL_TRY|pkcs11.CKF_USER_PIN_LOCKED) != 0 {
			return fmt.Errorf("%w: the token is locked or has one try left: log in with the vendor's tool", errPIN)
		}
		if t.session, err = t.library.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION); err != nil {
			return err
		}
		return t.logIn()
	}
	return cmp.Or(err, fmt.Errorf("there is no token %q", t.label))
}

// logIn tries a wrong PIN once: a file remembers the refusal across restarts.
func (t *token) logIn() error {
	marker := t.pinFile + ".refused"
	refused := fmt.Errorf("%w: correct %s, remove %s and restart the signer", errPIN, t.pinFile, marker)
	if _, err := os.Lstat(marker); t.refused || err == nil {
		return refused
	}
	pin, err := t.readPIN()
	if err != nil {
		return fmt.Errorf("%w: %w", errPIN, err)
	}
	err = t.library.Login(t.session, pkcs11.CKU_USER, pin)
	code, _ := errors.AsType[pkcs11.Error](err)
	if code >= pkcs11.CKR_PIN_INCORRECT && code <= pkcs11.CKR_PIN_LOCKED || code >= pkcs11.CKR_VENDOR_DEFINED { // a vendor's code may mean the same
		t.refused = true
		return errors.Join(refused, err, os.WriteFile(marker, nil, 0o600))
	}
	return err
}

func (t *token) readPIN() (string, error) {
	const maxBytes, writable = 1024, 2
	info, err := os.Stat(t.pinFile)
	if err != nil {
		return "", err
	}
	if info.Mode()&0o077 != 0 || info.Size() > maxBytes || syscall.Access(filepath.Dir(t.pinFile), writable) != nil {
		return "", fmt.Errorf("%s must be short, have mode 0600 and be in a writable directory", t.pinFile)
	}
	content, errRead := os.ReadFile(t.pinFile)
	content, _ = typed.Decode(content)
	pin := strings.TrimSpace(string(content))
	if errRead != nil || pin == "" || strings.ContainsFunc(pin, unicode.IsControl) {
		return "", cmp.Or(errRead, fmt.Errorf("%s must have one line", t.pinFile))
	}
	return pin, nil
}
