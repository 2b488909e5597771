package chunkstore

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dengbei/chunkstore/digest"
)

func receive(t *testing.T, f *Files, content []byte) *Incoming {
	t.Helper()
	in, err := f.Receive(packOf(content), int64(len(content)))
	must(t, err)
	return in
}

func TestReceiveGoesOnAfterKill(t *testing.T) {
	f, content := create(t), sample()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), receiveChild+"="+f.Dir())
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	line, _ := bufio.NewReader(out).ReadString('\n')
	if _, err := f.Receive(packOf(content), int64(len(content))); !errors.Is(err, ErrBusy) {
		t.Errorf("Receive while another process does = %v; want ErrBusy", err)
	}
	must(t, cmd.Process.Kill())
	_ = cmd.Wait() // killed
	if line != "half <nil>\n" {
		t.Fatalf("the other process said %q", line)
	}
	if n := len(tempFiles(t, f)); n != 2 {
		t.Fatalf("the killed process left %d files; want a part and a staged one", n)
	}
	f, err = Open(f.Dir())
	must(t, err)
	in := receive(t, f, content)
	if in.Offset() != int64(len(content)/2) {
		t.Errorf("Offset() = %d; want %d", in.Offset(), len(content)/2)
	}
	_, err = in.Write(content[in.Offset():])
	must(t, err)
	must(t, in.Commit(t.Context()))
	must(t, f.Verify(t.Context(), packOf(content)))
	if left := tempFiles(t, f); len(left) != 0 {
		t.Errorf("tmp/ holds %q; want nothing", left)
	}
	if _, err := f.Receive(packOf(content), int64(len(content))); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Receive of what is there = %v; want fs.ErrExist", err)
	}
}

func TestReceiveRefusesWrongBytes(t *testing.T) {
	f, content, ctx := create(t), sample(), t.Context()
	in := receive(t, f, content)
	if _, err := f.Receive(packOf(content), int64(len(content))); !errors.Is(err, ErrBusy) {
		t.Errorf("second Receive = %v; want ErrBusy", err)
	}
	_, err := in.Write(content[:1000])
	must(t, err)
	if err := in.Commit(ctx); !errors.Is(err, ErrSize) {
		t.Errorf("Commit of a part = %v; want ErrSize", err)
	}
	if _, err := in.Write(content); !errors.Is(err, ErrSize) {
		t.Errorf("Write past the size = %v; want ErrSize", err)
	}
	must(t, in.Close())
	must(t, in.Close())
	if in = receive(t, f, content); in.Offset() != 1000 {
		t.Errorf("Offset() after Close = %d; want 1000", in.Offset())
	}
	wrong := append([]byte(nil), content[1000:]...)
	wrong[7] ^= 1
	_, err = in.Write(wrong)
	must(t, err)
	if err := in.Commit(ctx); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Commit of wrong bytes = %v; want digest.ErrMismatch", err)
	}
	if left := tempFiles(t, f); len(left) != 0 {
		t.Errorf("tmp/ holds %q; want nothing", left)
	}
	if _, err := f.Stat(packOf(content)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stat() = %v; want fs.ErrNotExist", err)
	}
}

// What is left of a damaged file can be read until a sound one takes its place.
func TestReplaceKeepsTheDamagedFileUntilCommit(t *testing.T) {
	content := sample()
	for _, name := range []Name{packOf(content), {Config, digest.Of(content)}} {
		t.Run(name.String(), func(t *testing.T) {
			f, ctx := create(t), t.Context()
			must(t, f.PutBytes(ctx, name, content))
			damaged := append([]byte(nil), content...)
			damaged[3] ^= 1
			path := filepath.Join(f.Dir(), name.path())
			must(t, os.Remove(path))
			must(t, os.WriteFile(path, damaged, 0o400))
			in, err := f.Replace(name, int64(len(content)))
			must(t, err)
			_, err = in.Write(content)
			must(t, err)
			if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, damaged) {
				t.Errorf("before Commit the file has %d bytes, %v; want the damaged ones", len(got), err)
			}
			must(t, in.Commit(ctx))
			if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, content) {
				t.Errorf("after Commit the file has %d bytes, %v; want the sound ones", len(got), err)
			}
			if left := tempFiles(t, f); len(left) != 0 {
				t.Errorf("tmp/ holds %q; want nothing", left)
			}
		})
	}
}

func TestReceiveReadsBackWhatIsOnDisk(t *testing.T) {
	f, content := create(t), sample()
	in := receive(t, f, content)
	_, err := in.Write(content)
	must(t, err)
	// The disk did not keep what was written.
	_, err = in.file.WriteAt([]byte{content[5] ^ 1}, 5)
	must(t, err)
	if err := in.Commit(t.Context()); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Commit of bytes the disk lost = %v; want digest.ErrMismatch", err)
	}
}

func TestReceiveKeepsThePartWhenCancelled(t *testing.T) {
	f, content := create(t), sample()
	in := receive(t, f, content)
	_, err := in.Write(content)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := in.Commit(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Commit with a cancelled context = %v; want context.Canceled", err)
	}
	st, err := in.file.Stat()
	must(t, err)
	if st.Mode().Perm()&0o200 == 0 {
		t.Errorf("the part has mode %s: whoever is not root cannot go on with it", st.Mode())
	}
	must(t, in.Commit(t.Context()))
	must(t, f.Verify(t.Context(), packOf(content)))
}

func TestReceiveStartsOverAPartThatIsTooLong(t *testing.T) {
	f, content := create(t), sample()
	must(t, os.Mkdir(filepath.Join(f.Dir(), tmpDir), 0o700))
	must(t, os.WriteFile(filepath.Join(f.Dir(), tmpDir, packOf(content).flat()+partSuffix), append(sample(), 'x'), 0o600))
	in := receive(t, f, content)
	if in.Offset() != 0 {
		t.Errorf("Offset() = %d; want 0", in.Offset())
	}
	must(t, in.Discard())
}

func TestReceiveConfig(t *testing.T) {
	f, content := create(t), []byte("config")
	in, err := f.Receive(Name{Config, digest.Of(content)}, int64(len(content)))
	must(t, err)
	_, err = in.Write(content)
	must(t, err)
	must(t, in.Commit(t.Context()))
	must(t, f.Verify(t.Context(), Name{Config, digest.Of(content)}))
	if left := tempFiles(t, f); len(left) != 0 {
		t.Errorf("tmp/ holds %q; want nothing", left)
	}
}

// What an order has released must not lie on in another corner of the directory.
func TestEraseLeavesNothing(t *testing.T) {
	f, content := create(t), sample()
	name := packOf(content)
	_, err := f.Put(t.Context(), name, bytes.NewReader(content))
	must(t, err)
	must(t, f.Quarantine(name))
	in := receive(t, f, content)
	_, err = in.Write(content[:len(content)/2])
	must(t, err)
	must(t, in.Close())
	_, err = f.Put(t.Context(), name, bytes.NewReader(content))
	must(t, err)

	must(t, f.Erase(t.Context(), name))
	damaged, err := f.Damaged()
	must(t, err)
	if _, err := f.Stat(name); !errors.Is(err, fs.ErrNotExist) || len(damaged) != 0 || len(tempFiles(t, f)) != 0 {
		t.Errorf("after Erase: Stat = %v, damaged %v, tmp/ %v; want nothing", err, damaged, tempFiles(t, f))
	}
	must(t, f.Erase(t.Context(), name)) // again, after a crash
}

// Large pieces go past the system's cache, and others through it, into the same file.
func TestReceiveInPiecesOfAnySize(t *testing.T) {
	files, err := Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{3 << 20, 3<<20 + 5} {
		content := make([]byte, size)
		for i := range content {
			content[i] = byte(i % 251)
		}
		in, err := files.Receive(Name{Kind: Pack, ID: digest.Of(content)}, int64(size))
		for _, n := range []int{32 << 10, 512 << 10, 1, 512 << 10, 4095, 1 << 20, size} {
			if err == nil {
				n, err = in.Write(content[:min(n, len(content))])
				content = content[n:]
			}
		}
		if err == nil {
			err = in.Commit(t.Context())
		}
		if err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
