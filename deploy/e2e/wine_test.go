//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"debug/pe"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// wine runs the Windows client in a Wine prefix of its own.
type wine struct {
	dir string // holds the prefix, the server's socket and the program
	env []string
}

// startWine builds the client and makes the prefix. The server and all files are gone when the test ends.
func startWine(t *testing.T) *wine {
	w := &wine{dir: t.TempDir()}
	buildForWindows(t, []string{"build"}, w.dir, "./cmd/dengbei")
	prefix := filepath.Join(w.dir, "prefix")
	system := filepath.Join(prefix, "drive_c", "windows", "system32")
	w.env = append(os.Environ(), "WINEPREFIX="+prefix, "HOME="+w.dir, "TMPDIR="+w.dir, "XDG_RUNTIME_DIR="+w.dir, "DISPLAY=", "LC_ALL=C.UTF-8",
		"WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=d")
	must(t, os.MkdirAll(prefix, 0o700))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		_ = w.command(ctx, "wineserver", "--kill").Run() // that of this prefix; it fails if none runs
		if err := w.command(ctx, "wineserver", "--wait").Run(); err != nil {
			t.Errorf("wait for wineserver to end: %v", err)
		}
	})
	// Nothing is captured here: the server and Wine's services would keep the pipes open. Any program makes the prefix, and wineboot would start
	// a second service manager.
	must(t, w.command(t.Context(), "wineserver", "--persistent").Run(), w.command(t.Context(), "wine", "cmd", "/c", "exit").Run())
	if dll := filepath.Join(system, "bcryptprimitives.dll"); !fileExists(dll) {
		must(t, os.WriteFile(dll, randomDLL(t), 0o644))
	}
	return w
}

// buildForWindows has the flags of the step build in .ci/run, whose cache it uses.
func buildForWindows(t *testing.T, command []string, output, pkg string) {
	root, err := network.ModuleRoot()
	must(t, err)
	build := exec.CommandContext(t.Context(), "go", append(command, "-gcflags=all=-N -l -dwarf=false", "-o", output, pkg)...)
	build.Dir, build.Env = root, append(os.Environ(), "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s for Windows: %v\n%s", pkg, err, out)
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (w *wine) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = w.dir, w.env
	return cmd
}

// path returns what Windows programs call a path of this machine.
func (*wine) path(elem ...string) string {
	return "Z:" + strings.ReplaceAll(filepath.Join(elem...), "/", `\`)
}

// run wants an exit status of the client, and returns its standard output and its standard error.
func (w *wine) run(t *testing.T, status int, args ...string) (stdout, stderr string) {
	t.Helper()
	return w.runProgram(t, "dengbei.exe", status, args...)
}

func (w *wine) runProgram(t *testing.T, program string, status int, args ...string) (stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd, dir := w.command(ctx, "wine", append([]string{program}, args...)...), t.TempDir()
	out, err := os.Create(filepath.Join(dir, "out")) // files, for the same reason
	must(t, err)
	defer out.Close()
	said, err := os.Create(filepath.Join(dir, "said"))
	must(t, err)
	defer said.Close()
	cmd.Stdout, cmd.Stderr = out, said
	err = cmd.Run()
	stdout, stderr = textOf(t, out.Name()), textOf(t, said.Name())
	if cmd.ProcessState.ExitCode() != status {
		t.Fatalf("%s %s: %v; want status %d\n%s%s", program, strings.Join(args, " "), err, status, stdout, stderr)
	}
	return stdout, stderr
}

// randomDLL returns a bcryptprimitives.dll, which Go's runtime needs and Wine 8.0 lacks. It has no code: its one export, ProcessPrng, is
// forwarded to RtlGenRandom, which takes the same arguments.
func randomDLL(t *testing.T) []byte {
	const (
		page      = 0x1000 // the headers fill the first, the exports the second
		tables    = page + 40
		texts     = tables + 12
		name      = "ProcessPrng\x00"
		forwarder = "advapi32.SystemFunction036\x00"
	)
	var dll bytes.Buffer
	write := func(values ...any) {
		for _, v := range values {
			must(t, binary.Write(&dll, binary.LittleEndian, v))
		}
	}
	optional := pe.OptionalHeader64{Magic: 0x20b, ImageBase: 0x180000000, SectionAlignment: page, FileAlignment: page, MajorSubsystemVersion: 6,
		SizeOfImage: 2 * page, SizeOfHeaders: page, Subsystem: pe.IMAGE_SUBSYSTEM_WINDOWS_CUI, NumberOfRvaAndSizes: 16,
		DllCharacteristics: pe.IMAGE_DLLCHARACTERISTICS_NX_COMPAT}
	optional.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_EXPORT] = pe.DataDirectory{VirtualAddress: page, Size: page}
	write([60]byte{'M', 'Z'}, uint32(64), []byte("PE\x00\x00"),
		pe.FileHeader{Machine: pe.IMAGE_FILE_MACHINE_AMD64, NumberOfSections: 1, SizeOfOptionalHeader: uint16(binary.Size(optional)),
			Characteristics: pe.IMAGE_FILE_EXECUTABLE_IMAGE | pe.IMAGE_FILE_DLL | pe.IMAGE_FILE_LARGE_ADDRESS_AWARE},
		optional,
		pe.SectionHeader32{Name: [8]byte{'.', 'e', 'd', 'a', 't', 'a'}, VirtualSize: page, VirtualAddress: page, SizeOfRawData: page,
			PointerToRawData: page, Characteristics: pe.IMAGE_SCN_CNT_INITIALIZED_DATA | pe.IMAGE_SCN_MEM_READ})
	write(make([]byte, page-dll.Len()),
		[]uint32{0, 0, 0, texts, 1, 1, 1, tables, tables + 4, tables + 8}, // the export directory, with one function and one name
		[]uint32{texts + uint32(len(name)), texts, 0},                     // its address, its name and its ordinal
		[]byte(name+forwarder))
	write(make([]byte, 2*page-dll.Len()))
	return dll.Bytes()
}
