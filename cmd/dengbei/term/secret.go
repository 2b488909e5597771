package term

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	xterm "golang.org/x/term"

	"dengbei/node/status/message"
)

const maxSecretBytes = 64 << 10

// Typed reports whether standard input is somebody's keyboard.
func (c *Console) Typed() bool {
	f, ok := c.In.(*os.File)
	return ok && xterm.IsTerminal(int(f.Fd()))
}

// Secret asks for something without showing what is typed. Without a terminal it is the next line of standard input.
func (c *Console) Secret(what string) (string, error) {
	if c.Typed() {
		return c.ask(what)
	}
	var line []byte
	for b := []byte{0}; len(line) < maxSecretBytes; line = append(line, b[0]) { // byte by byte: the next line is for the next question
		if _, err := io.ReadFull(c.In, b); errors.Is(err, io.EOF) || err == nil && b[0] == '\n' {
			break
		} else if err != nil {
			return "", fmt.Errorf("read the %s: %w", what, err)
		}
	}
	if len(line) == 0 {
		return "", Usage(message.New("usage.secret", "what", what))
	}
	return strings.TrimSuffix(string(line), "\r"), nil
}

// ask reads keys one by one, so that Ctrl-C ends the question and leaves the terminal as it was.
func (c *Console) ask(what string) (text string, err error) {
	fd := int(c.In.(*os.File).Fd())
	before, err := xterm.MakeRaw(fd)
	if err != nil {
		return "", fmt.Errorf("ask for the %s: %w", what, err)
	}
	defer func() { err = errors.Join(err, xterm.Restore(fd, before)) }()
	text, err = xterm.NewTerminal(struct {
		io.Reader
		io.Writer
	}{c.In, c.Err}, "").ReadPassword(what + ": ")
	if err != nil {
		return "", fmt.Errorf("no %s was given: %w", what, err)
	}
	return text, nil
}
