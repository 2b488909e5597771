package integration

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/holdings/clamd"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// eicar is the file that every scanner reports and that does nothing. It is put together here so that none reports this source.
func eicar() []byte {
	return []byte(`X5O!P%@AP[4\PZX54(P^)7CC)7}$` + `EICAR-STANDARD-ANTIVIRUS-TEST-FILE` + `!$H+H*`)
}

// scanAll sends b in pieces and returns the verdict.
func scanAll(t testing.TB, d *clamd.Daemon, b []byte) (string, error) {
	t.Helper()
	s, err := d.Scan(t.Context())
	if err != nil {
		return "", err
	}
	defer s.Close()
	for piece := range bytes.Lines(b) {
		if _, err := s.Write(piece); err != nil {
			return "", err
		}
	}
	return s.Verdict()
}

// startDaemon starts Debian's clamd with a signature database of its own that knows one file: the official ones are large, and are fetched from
// elsewhere.
func startDaemon(t *testing.T, settings string) (*clamd.Daemon, fournature.Tool) {
	t.Helper()
	program, err := exec.LookPath("clamd")
	if err != nil {
		t.Skip("clamd is not installed (Debian: clamav-daemon)")
	}
	dir := t.TempDir()
	socket := filepath.Join(dir, "clamd.sock")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "db"), 0o755); err != nil {
		t.Fatal(err)
	}
	write("db/own.ndb", fmt.Sprintf("Eicar-Test:0:*:%x\n", eicar()))
	write("clamd.conf", "Foreground yes\nDatabaseDirectory "+filepath.Join(dir, "db")+"\nLocalSocket "+socket+"\nStreamMaxLength 1M\nTemporaryDirectory "+dir+"\nMaxThreads 2\n"+settings)
	cmd := exec.Command(program, "--config-file="+filepath.Join(dir, "clamd.conf"))
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-ended
	})
	d, err := clamd.New(socket)
	if err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	var tool fournature.Tool
	for until := time.Now().Add(time.Minute); ; {
		if tool, _, err = d.Version(t.Context()); err == nil {
			break
		}
		select {
		case end := <-ended:
			ended <- end
			t.Fatalf("clamd ended: %v\n%s", end, said.String())
		case <-tick.C:
		}
		if time.Now().After(until) {
			t.Fatalf("clamd does not answer: %v\n%s", err, said.String())
		}
	}
	return d, tool
}

func inspectWith(t *testing.T, d *clamd.Daemon, content []byte) (*fournature.Report, error) {
	record := intake.Record{Files: []intake.File{{Path: "a.txt", SizeBytes: int64(len(content))}}}
	return fournature.Inspect(t.Context(), fournature.Package{
		Submission: &intake.Submission{Records: []intake.Record{record}},
		Open:       func(int, string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
	}, fournature.Scheme{Link: fournature.Transfer, Version: "1", Others: []string{"4-2"}}, fournature.Options{Scanner: d})
}

func TestADaemonThatHidesItsLimitsProvesNothing(t *testing.T) {
	for settings, want := range map[string]fournature.Result{"": fournature.Open, "AlertExceedsMax yes\n": fournature.Pass} {
		d, _ := startDaemon(t, settings)
		report, err := inspectWith(t, d, []byte("a harmless text\n"))
		must(t, err)

		viruses := report.Items[slices.IndexFunc(report.Items, func(i fournature.ItemResult) bool { return i.ID == "4-2" })]
		if viruses.Result != want {
			t.Errorf("with the settings %q, item 4-2 is %+v; want %s", settings, viruses, want)
		}
	}
}

func TestDaemonWithoutTheVersionCommand(t *testing.T) {
	for second, want := range map[string]fournature.Tool{
		"ClamAV 1.5.1/27500/Thu Jan  2 09:33:14 2025| COMMANDS: SCAN PING": {Name: "ClamAV", Version: "1.5.1", Data: "27500/Thu Jan  2 09:33:14 2025"},
		"COMMAND UNAVAILABLE": {Name: "ClamAV"},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer l.Close()
		go func() {
			replies := map[string]string{"zVERSION\x00": "COMMAND UNAVAILABLE", "zVERSIONCOMMANDS\x00": second}
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				command, _ := bufio.NewReader(conn).ReadString(0) // an unknown one gets an empty answer
				io.WriteString(conn, replies[command]+"\x00")
				conn.Close()
			}
		}()

		d, err := clamd.New(l.Addr().String())
		must(t, err)
		if tool, made, err := d.Version(t.Context()); err != nil || tool != want || made.IsZero() != (want.Data == "") {
			t.Errorf("Version = %+v, %v, %v; want %+v", tool, made, err, want)
		}
	}
}

func TestRealDaemon(t *testing.T) {
	d, tool := startDaemon(t, "")
	if tool.Name != "ClamAV" || tool.Version == "" {
		t.Errorf("version = %+v", tool)
	}
	for name, row := range map[string]struct {
		b    []byte
		want string
		err  error
	}{
		"a text":           {[]byte("one line\nand another\n"), "", nil},
		"nothing":          {nil, "", nil},
		"the test file":    {eicar(), "Eicar-Test", nil},
		"more than a file": {bytes.Repeat([]byte(strings.Repeat("x", 9999)+"\n"), 500), "", fournature.ErrScanLimit},
	} {
		got, err := scanAll(t, d, row.b)
		if !strings.HasPrefix(got, row.want) || (got == "") != (row.want == "") || !errors.Is(err, row.err) {
			t.Errorf("%s: scan = %q, %v; want %q, %v", name, got, err, row.want, row.err)
		}
	}

	report, err := inspectWith(t, d, eicar())
	if err != nil || report.Overall != fournature.Fail || !slices.Contains(report.Tools, tool) {
		t.Errorf("an inspection of the test file: %+v, %v; want it failed, by this engine", report, err)
	}
}

// TestDaemonThatFails answers as a daemon in trouble does. No answer but a clear one counts as a clean file.
func TestDaemonThatFails(t *testing.T) {
	for name, row := range map[string]struct {
		reply string // after the whole file; empty: it hangs up
		want  string
		err   error
	}{
		"it is well":        {"stream: OK\x00", "", nil},
		"it finds":          {"stream: Win.Evil FOUND\x00", "Win.Evil", nil},
		"it hangs up":       {"", "", io.EOF},
		"it stops midway":   {"stream: O", "", io.EOF},
		"it stops early":    {"stream: Heuristics.Limits.Exceeded.MaxFileSize FOUND\x00", "", fournature.ErrScanLimit},
		"it has no room":    {"INSTREAM size limit exceeded. ERROR\x00", "", fournature.ErrScanLimit},
		"it fails":          {"stream: Can't allocate memory ERROR\x00", "", errAny},
		"it is another one": {"HTTP/1.1 400 Bad Request\x00", "", errAny},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			served := make(chan error, 1)
			go func() { served <- serveOne(l, row.reply) }()
			d, err := clamd.New(l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			got, err := scanAll(t, d, []byte("a\nb\n"))
			if got != row.want || row.err == errAny && err == nil || row.err != errAny && !errors.Is(err, row.err) {
				t.Errorf("scan = %q, %v; want %q, %v", got, err, row.want, row.err)
			}
			if err := <-served; err != nil {
				t.Error(err)
			}
		})
	}
}

var errAny = errors.New("any error")

// serveOne takes one file and answers.
func serveOne(l net.Listener, reply string) error {
	conn, err := l.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	r := bufio.NewReader(conn)
	if command, err := r.ReadString(0); err != nil || command != "zINSTREAM\x00" {
		return fmt.Errorf("command %q: %w", command, err)
	}
	for {
		var length [4]byte
		if _, err := io.ReadFull(r, length[:]); err != nil {
			return err
		}
		n := binary.BigEndian.Uint32(length[:])
		if n == 0 {
			_, err := io.WriteString(conn, reply)
			return err
		}
		if _, err := io.CopyN(io.Discard, r, int64(n)); err != nil {
			return err
		}
	}
}

func TestOnlyThisMachine(t *testing.T) {
	for address, ok := range map[string]bool{"/run/clamav/clamd.ctl": true, "127.0.0.1:3310": true, "[::1]:3310": true,
		"192.0.2.1:3310": false, "0.0.0.0:3310": false, "localhost:3310": false, "127.0.0.1": false, "clamd.ctl": false, "": false} {
		if _, err := clamd.New(address); (err == nil) != ok || err != nil && !errors.Is(err, clamd.ErrAddress) {
			t.Errorf("New(%q) = %v; want it taken: %t", address, err, ok)
		}
	}
}
