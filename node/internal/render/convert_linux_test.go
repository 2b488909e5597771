package render

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/registry/inspection/structure/structuretest"
)

// convertWith runs a shell script in the place of Ghostscript, and returns what it wrote as its result.
func convertWith(t *testing.T, timeout time.Duration, dir, script string) (string, error) {
	if _, err := exec.LookPath("/bin/bash"); err != nil {
		t.Skip(err)
	}
	program := filepath.Join(t.TempDir(), "gs")
	if err := os.WriteFile(program, []byte("#!/bin/bash\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	c := Converter{Ghostscript: program, Timeout: timeout, MemoryBytes: 512 << 20}
	result, err := c.ToPDFA(t.Context(), Ghostscript, strings.NewReader("content"), filepath.Join(dir, "work"))
	if err != nil {
		return "", err
	}
	b, err := os.ReadFile(result)
	return string(b), err
}

func TestConverterIsConfined(t *testing.T) {
	own, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("key"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DENGBEI_TEST_PASSWORD", "password")
	got, err := convertWith(t, time.Minute, t.TempDir(), fmt.Sprintf(`exec >document.pdf
		cat source.pdf; echo " $(ulimit -d)$DENGBEI_TEST_PASSWORD"
		(: >/dev/tcp/127.0.0.1/%[1]d) && echo tcp; (: >/dev/udp/127.0.0.1/%[1]d) && echo udp
		cat %[2]q; echo changed >%[2]q; exit 0`, own.Addr().(*net.TCPAddr).Port, secret))
	want := "content 524288\n"
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); errno != 0 {
		t.Log("this kernel has no Landlock, so files are not restricted")
		want += "key"
	} else if b, _ := os.ReadFile(secret); string(b) != "key" {
		t.Errorf("the converter wrote %q outside its directory", b)
	}
	if err != nil || got != want {
		t.Errorf("the converter saw %q, %v; want %q", got, err, want)
	}
}

func TestConverterFails(t *testing.T) {
	for name, script := range map[string]string{
		"with an exit status": "echo pdf >document.pdf; exit 125", "without a result": "exit 0", "with a link for a result": "ln -s /etc/passwd document.pdf",
	} {
		if _, err := convertWith(t, time.Minute, t.TempDir(), script); !errors.Is(err, ErrConverter) {
			t.Errorf("a converter that ends %s: %v; want %v", name, err, ErrConverter)
		}
	}
	if _, err := convertWith(t, 100*time.Millisecond, t.TempDir(), "sleep 600"); !errors.Is(err, ErrLimit) {
		t.Errorf("a converter that hangs: %v; want %v", err, ErrLimit)
	}
	_, err := Converter{LibreOffice: filepath.Join(t.TempDir(), "soffice")}.ToPDFA(t.Context(), Calc, nil, t.TempDir())
	if !errors.Is(err, ErrNotInstalled) || !strings.Contains(err.Error(), "libreoffice-calc") {
		t.Errorf("without LibreOffice: %v; want the package to install", err)
	}
}

func TestConverterLeavesNoProcess(t *testing.T) {
	got, err := convertWith(t, time.Minute, t.TempDir(), "sleep 600 & echo -n $! >document.pdf")
	if _, notPID := strconv.Atoi(got); err != nil || notPID != nil {
		t.Fatalf("result %q, %v", got, err)
	}
	for until := time.Now().Add(time.Minute); time.Now().Before(until); time.Sleep(10 * time.Millisecond) {
		if _, err := os.Readlink("/proc/" + got + "/cwd"); err != nil {
			return
		}
	}
	t.Errorf("process %s outlives its converter", got)
}

func TestConverterUsesTheConfiguredFontDir(t *testing.T) {
	installed := New(Config{}).FallbackFont()
	c := Converter{Ghostscript: "gs", Timeout: 5 * time.Minute, MemoryBytes: 2 << 30}
	if installed == "" || strings.Contains(strings.ToLower(installed), "simsun.") || !c.Installed(Ghostscript) {
		t.Skip("needs Ghostscript, and a Chinese font other than the preferred SimSun")
	}
	own := filepath.Join(t.TempDir(), "simsun.ttc")
	font, err := os.ReadFile(installed)
	if err := errors.Join(err, os.WriteFile(own, font, 0o600)); err != nil {
		t.Fatal(err)
	}
	if c.FallbackFont = New(Config{FontDir: filepath.Dir(own)}).FallbackFont(); c.FallbackFont != own {
		t.Fatalf("FallbackFont = %s; want %s", c.FallbackFont, own)
	}
	result, err := c.ToPDFA(t.Context(), Ghostscript, bytes.NewReader(structuretest.TextPDF("登记档案")), filepath.Join(t.TempDir(), "work"))
	if pdf, _ := os.ReadFile(result); err != nil || !bytes.Contains(pdf, []byte("/FontFile2")) {
		t.Errorf("ToPDFA = %d bytes, %v; want the font embedded", len(pdf), err)
	}
}
