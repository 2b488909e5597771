//go:build e2e

package compat

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// withheldItems has OCR find a secrecy mark in a registered item. Under this tree the item is withheld until an officer clears it.
func (c *storedNetwork) withheldItems() func() {
	c.addScan("marked", "1.png", markedScan)
	c.submit(c.home, "marked", "--wait", "registered")

	withheld := func() *nodepb.WithheldItem {
		return c.awaitFullText("one item is withheld", func(s *nodepb.FullTextStatus) bool {
			return len(s.GetWithheld()) == 1
		}).GetWithheld()[0]
	}
	stored := withheld()

	get := func() error {
		target := filepath.Join(c.t.TempDir(), "item")
		return c.CLI(c.t.Context(), nil, "item", "get", stored.GetId(), "--reason", "upgrade", "--target", target, "--config", c.home.File)
	}

	return func() {
		if got := withheld(); got.GetId() != stored.GetId() || !proto.Equal(got.GetMarks()[0], stored.GetMarks()[0]) {
			c.t.Errorf("the withheld item = %v; want %v", got, stored)
		}
		if err := get(); err == nil || !strings.Contains(err.Error(), "is withheld") {
			c.t.Errorf("item get = %v; want a refusal of the withheld item", err)
		}
		c.await(`{"count": 0}`, "item", "list", "--text", markedScan.text())

		_, err := c.home.Registrar.FullText.Answer(c.t.Context(), &nodepb.AnswerMarksRequest{
			Item: stored.GetId(), Marks: []string{stored.GetMarks()[0].GetId()}, Answer: "cleared", Reason: "已于2005年解密",
		})
		check(c.t, err)

		c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, stored.GetId()), "item", "list", "--text", markedScan.text())
		check(c.t, get())
	}
}

// recognisedText has OCR read one page, and pauses it before a second. This tree must find the first without reading it, also in a new
// record that has the same file, and must read the second.
func (c *storedNetwork) recognisedText() func() {
	register := func(title string, s scan) string {
		c.addScan(title, "1.png", s)
		return c.register(title)
	}
	find := func(number string, s scan) {
		c.await(fmt.Sprintf(`{"items": [{"record": %q}]}`, number), "item", "list", "--text", s.text())
	}
	wantPaused := func() {
		c.awaitFullText("OCR is paused before one page", func(s *nodepb.FullTextStatus) bool {
			return s.GetState() == "paused" && s.GetWaitingPages() == 1
		})
	}

	read := register("read", earlierScan)
	find(read, earlierScan)
	readings := c.readings(earlierScan)

	_, err := c.home.Registrar.FullText.Pause(c.t.Context(), &nodepb.PauseFullTextRequest{})
	check(c.t, err)
	unread := register("unread", laterScan)
	wantPaused()

	return func() {
		wantPaused()
		find(read, earlierScan)
		repeated := register("repeated", earlierScan)

		_, err := c.home.Registrar.FullText.Resume(c.t.Context(), &nodepb.PauseFullTextRequest{})
		check(c.t, err)
		find(unread, laterScan)
		find(repeated, earlierScan)

		if got := c.readings(earlierScan); got != readings {
			c.t.Errorf("OCR has read the page %d times; want only the release's %d", got, readings)
		}
	}
}

func (c *storedNetwork) awaitFullText(what string, holds func(*nodepb.FullTextStatus) bool) (status *nodepb.FullTextStatus) {
	c.t.Helper()

	network.Until(c.t, 2*time.Minute, what, func(ctx context.Context) (err error) {
		status, err = c.home.Registrar.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		if err == nil && !holds(status) {
			err = fmt.Errorf("the status is %v", status)
		}
		return err
	})

	return status
}
