package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"dengbei/cmd/dengbei/internal/submission"
)

// agentConfig has a short period, so that the first proof comes in seconds.
const agentConfig = `node: %q
credential: %q
state: state
jobs:
  - name: 办件
    cases: {listen: 0, token_file: token.txt, period: 1s}
`

// serveAgent starts a unit's agent in g, and prints how a system reaches it.
func (d *demo) serveAgent(ctx context.Context, g *errgroup.Group, unit *demoRegistrant) error {
	dir, token := filepath.Join(d.dir, "agent"), rand.Text()
	file := filepath.Join(dir, "agent.yaml")
	err := errors.Join(
		os.MkdirAll(dir, 0o700),
		os.WriteFile(filepath.Join(dir, "token.txt"), []byte(token+"\n"), 0o600),
		os.WriteFile(file, fmt.Appendf(nil, agentConfig, unit.centre.config.Peer.Listen, unit.dir), 0o600),
	)
	if err != nil {
		return err
	}

	quiet, console := *d.app, *d.app.Console // its log stays in its state
	console.Err, quiet.Console = io.Discard, &console
	listening := make(chan string, 1)
	g.Go(func() error {
		return submission.ServeAgent(ctx, &quiet, file, func(urls []string) { listening <- urls[0] })
	})

	select {
	case url := <-listening:
		d.say("a system can post its cases to this agent, as docs/handbook/en/systems.md shows:")
		d.more("%s", "export DENGBEI_AGENT="+url+" DENGBEI_TOKEN="+token)
		return nil
	case <-ctx.Done():
		return nil
	}
}
