package integration

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

func TestAUnitIsHeldToItsOwnScheme(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "unit.yaml")
	if err := os.WriteFile(file, []byte("{name: unit, version: a, approval: 档案局, formats: [ofd]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for registrant, fails := range map[string]bool{"330000/unit": true, "330000/other": false} {
		c := newTestCentre(t, func(c *config.Config) {
			c.Inspection.Units = []config.UnitScheme{{Registrant: registrant, MetadataScheme: file}}
		})
		id := c.Received(t, "text\n")
		if err := c.Pipeline.Inspect(t.Context(), id); err != nil || c.State(t, id).Inspection == "FAIL" != fails {
			t.Errorf("with a scheme for %s: %s, %v", registrant, c.State(t, id).Inspection, err)
		}
	}
}

func TestNoPolicyDecidesOnABrokenSeal(t *testing.T) {
	t.Parallel()
	sealed, _, err := structuretest.SealedOFD("民政局", func(_ string, b []byte) []byte { return append(b, '\n') })
	if err != nil {
		t.Fatal(err)
	}
	c := newTestCentre(t)
	for content, want := range map[string]bool{string(sealed): true, "text\n": false} {
		id := c.Received(t, content)
		if err := c.Pipeline.Inspect(t.Context(), id); err != nil || c.State(t, id).OfficerOnly != want {
			t.Errorf("%.4q: %v; want it left to officers: %t", content, err, want)
		}
	}
}

func TestWhatAnOfficerFindsClassifiedIsNotKept(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	registrar := c.Officer("registrar")
	for _, row := range []struct {
		text, word, verdict string
		freed               bool
	}{
		{"机密★10年 一\n", "fail", "refuse", true}, {"机密★10年 二\n", "fail", "return", true}, {"机密★10年 三\n", "", "refuse", true},
		{"机密★10年 已解密\n", "pass", "return", false}, {"正文\n", "", "refuse", false},
	} {
		id := c.Received(t, row.text)
		err := c.Pipeline.Inspect(t.Context(), id)
		if row.word != "" {
			err = errors.Join(err, c.Pipeline.Confirm(id, "X-2", row.word, registrar, "已核对"))
		}
		if err := errors.Join(err, c.Pipeline.Decide(id, row.verdict, registrar, []string{"X-2"})); err != nil {
			t.Fatal(err)
		}
		_, err = os.Stat(c.Config.Path("quarantine", id.Hex(), "records"))
		if s := c.State(t, id); s.Freed != row.freed || errors.Is(err, os.ErrNotExist) != row.freed || len(s.Reasons) != 1 {
			t.Errorf("%+v: freed %t, its files: %v, reasons %v", row, s.Freed, err, s.Reasons)
		}
	}

	torn := c.Received(t, "机密★10年 断电\n") // a crash comes right after the decision
	err := errors.Join(c.Pipeline.Inspect(t.Context(), torn), c.Pipeline.SetState(torn, func(s *intake.State) error {
		s.Phase, s.DecidedBy, s.Reasons = intake.Refused, registrar.String(), []intake.Reason{{Record: -1, Text: "X-2"}}
		return nil
	}))
	if c.Ingest.FreeSecret(); err != nil || !c.State(t, torn).Freed {
		t.Errorf("its files stay after a start: %v", err)
	}
}

// The scanner gives no verdict, so the second file reaches it only through a second worker.
func TestALoneInspectionReadsSeveralFilesAtOnce(t *testing.T) {
	t.Parallel()
	if runtime.GOMAXPROCS(0) < 2 {
		t.Skip("it needs two processors")
	}
	scanner, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	fixture.Must(t, err)
	defer scanner.Close()
	c := newTestCentre(t, func(c *config.Config) { c.Inspection.Clamd = scanner.Addr().String() })
	id := c.Received(t, "one\n", "two\n")
	ctx, cancel := context.WithCancel(t.Context())
	inspected := make(chan error)
	go func() { inspected <- c.Pipeline.Inspect(ctx, id) }()
	defer func() {
		cancel()
		<-inspected
	}()
	fixture.Must(t, scanner.SetDeadline(time.Now().Add(30*time.Second)))
	for i, want := range []string{"zVERSION\x00", "zINSTREAM\x00", "zINSTREAM\x00", "zINSTREAM\x00"} {
		conn, err := scanner.Accept()
		if err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
		defer conn.Close()
		if command, err := bufio.NewReader(conn).ReadString(0); command != want {
			t.Fatalf("connection %d says %q, %v; want %q", i+1, command, err, want)
		}
		if replies := []string{"ClamAV 1.4.6\x00", "stream: Heuristics.Limits.Exceeded.MaxRecursion FOUND\x00"}; i < len(replies) { // the probe comes second
			_, err = conn.Write([]byte(replies[i]))
			fixture.Must(t, err)
		}
	}
}
