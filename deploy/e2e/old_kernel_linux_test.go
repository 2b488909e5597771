//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"image/jpeg"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
)

// TestOldKernel runs the programs as on Linux 4.19, which 麒麟 V10 has.
func TestOldKernel(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts nodes and converters: set %s=1 to run it", network.EnvRun)
	}

	t.Run("Demo", func(t *testing.T) { onOldKernel(t, demoPasses) })
	t.Run("Documents", func(t *testing.T) { onOldKernel(t, documentsAreShownReadAndConverted) })
	t.Run("Receipt", func(t *testing.T) { onOldKernel(t, failedWriteGivesNoReceipt) })
	t.Run("Commands", func(t *testing.T) { onOldKernel(t, failedWriteFailsCommands) })
}

func demoPasses(t *testing.T) {
	input := lay(t, map[string]string{"收文/通知.txt": "关于退休的通知\n"})
	chunktest.Run(t, exec.CommandContext(t.Context(), programs.Dengbei, "demo", "--input", input, "--dir", t.TempDir()))
}

func documentsAreShownReadAndConverted(t *testing.T) {
	needs(t, "soffice", "gs", "tesseract")
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Name: "杭州市", Voter: true}})
	c := &converting{Network: n, home: n.Centres[0]}

	c.home.Stop(t)
	config := strings.Replace(textOf(t, c.home.File), "tesseract: '', libreoffice: ''", "tesseract: tesseract, libreoffice: soffice", 1)
	must(t, os.WriteFile(c.home.File, []byte(config), 0o600))
	c.home.Start(t)

	files := map[string]string{
		"通知.docx": wordFile(t, wordParagraph("自七月起调整基本养老金。")),
		"总结.pdf":  string(structuretest.TextPDF("全年办结事项一百二十件。")),
		"扫描.tif":  string(structuretest.ScannedTIFF()),
	}
	number := c.submitFolder(t, files)

	network.Until(t, 2*time.Minute, "the scan is found by its text", func(ctx context.Context) error {
		var found foundItems
		if err := c.CLI(ctx, &found, c.officer("item", "list", "--text", "十二日")...); err != nil || found.Count != 1 {
			return fmt.Errorf("found %+v, %v", found, err)
		}
		return nil
	})

	var run conversionRun
	must(t, c.CLI(t.Context(), &run, c.officer("record", "convert", number, "--wait")...))
	if run.Registered != 2 || run.Failed > 0 {
		t.Errorf("conversion %+v; want the Word file and the PDF registered", run)
	}

	// A submission that waits for its decision is shown without a request for use.
	must(t, c.CLI(t.Context(), nil, c.officer("policy", "auto-approve", "--name", "none", "--valid", "0")...))
	for name, text := range files {
		wantPageShown(t, c.home, name, []byte(text))
	}
}

func wantPageShown(t *testing.T, c *network.Centre, name string, file []byte) {
	parcel, err := c.Registrant.Pack(name, map[string][]byte{name: file})
	must(t, err)
	_, err = c.Registrant.Submit(t.Context(), parcel)
	must(t, err)

	var page *nodepb.FilePageReply
	network.Until(t, 2*time.Minute, "a page of "+name, func(context.Context) (err error) {
		page, err = c.Registrar.Viewer.SubmissionPage(t.Context(), &nodepb.SubmissionPageRequest{Id: parcel.ID, Path: name})
		return err
	})

	// Without LibreOffice the viewer would fall back to the text.
	if _, err := jpeg.Decode(bytes.NewReader(page.GetJpeg())); err != nil || slices.Contains(page.GetNotes(), "text-only") {
		t.Errorf("%s: %v; problem %q, %s; notes %q", name, err, page.GetProblem(), page.GetDetail(), page.GetNotes())
	}
}

// failedSync matches how Linux reports a write that the disk of [mountFailingDisk] has refused.
var failedSync = regexp.MustCompile(`(?s)sync.*(input/output error|no space left)`)

// mountFailingDisk mounts an ext4 on dir that takes all writes into the page cache, but whose device refuses those beyond its first
// megabytes until it is repaired. Metadata and small files lie in the inodes, so only the sync of a larger file can tell.
func mountFailingDisk(t *testing.T, dir string) (repair func()) {
	const diskBytes, goodBytes = 120 << 20, 4 << 20
	needs(t, "mount", "mkfs.ext4")
	below := t.TempDir()
	if err := unix.Mount("dengbei-e2e", below, "tmpfs", 0, volumeOptions(goodBytes)); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	t.Cleanup(func() { detach(t, below) })

	d := &loopDisk{image: filepath.Join(below, "image"), dir: dir, fileSystem: "ext4"}
	image, err := os.Create(d.image)
	must(t, err)
	defer image.Close()
	must(t, image.Truncate(diskBytes))
	chunktest.Run(t, exec.Command("mkfs.ext4", "-q", "-b4096", "-I4096", "-N512", "-O", "inline_data,^has_journal", "-E", "lazy_itable_init=0", d.image))

	// The beginning of the image takes all the room below it.
	must(t, image.Truncate(goodBytes), unix.Fallocate(int(image.Fd()), 0, 0, goodBytes), image.Truncate(diskBytes))
	if err := d.mount(); err != nil {
		t.Skipf("needs a loop device: %v", err)
	}
	t.Cleanup(func() { detach(t, dir) })
	must(t, os.Remove(filepath.Join(dir, "lost+found")), os.Chmod(dir, 0o700))

	return func() { must(t, unix.Mount("", below, "", unix.MS_REMOUNT, volumeOptions(diskBytes))) }
}

// filesForOneSync returns enough files and folders for a node to prefer one syncfs, and so few that their description is a small file.
func filesForOneSync() map[string]string {
	files := map[string]string{}
	for i := range 10 {
		files[fmt.Sprintf("%d/a.txt", i)] = strings.Repeat(fmt.Sprintf("第%d号通知\n", i), 30000)
	}
	return files
}

func failedWriteGivesNoReceipt(t *testing.T) {
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Name: "杭州市", Voter: true}})
	c := n.Centres[0]
	c.Stop(t)
	repair := mountFailingDisk(t, c.Config.Path("quarantine"))
	c.Start(t)

	files := map[string][]byte{}
	for name, text := range filesForOneSync() {
		files[name] = []byte(text)
	}
	parcel, err := c.Registrant.Pack("通知", files)
	must(t, err)

	reply, err := c.Registrant.Submit(t.Context(), parcel)
	if err == nil {
		t.Fatalf("a receipt for files that the disk has refused: %v", reply.GetReceipt())
	}
	t.Log(err)
	// The read-back may notice too, but only if the pages have left the cache by then.
	if !strings.Contains(err.Error()+textOf(t, c.LogFile()), "sync what has arrived") {
		t.Fatalf("submit: %v; want the sync of the files to fail", err)
	}

	repair()
	again := []*delivery{{Parcel: parcel, centre: c}}
	handIn(t.Context(), again, 1).reached(t, 1, time.Minute)
	registered(t, n, time.Minute)
	checkLog(t, n, again)
}

func failedWriteFailsCommands(t *testing.T) {
	source, repository, password := lay(t, filesForOneSync()), t.TempDir(), filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(password, []byte("a password for this test"), 0o600))
	modified := time.Date(2005, 3, 15, 0, 0, 0, 0, time.UTC)
	must(t, os.Chtimes(filepath.Join(source, "0/a.txt"), modified, modified))

	dengbei := func(args ...string) *exec.Cmd { return exec.CommandContext(t.Context(), programs.Dengbei, args...) }
	repo := func(args ...string) *exec.Cmd {
		return dengbei(append([]string{"repo", "--repo", repository, "--password-file", password, "--no-cache"}, args...)...)
	}
	chunktest.Run(t, repo("init"))
	chunktest.Run(t, repo("backup", source))

	disk := t.TempDir()
	repair := mountFailingDisk(t, disk)
	for _, cmd := range []*exec.Cmd{
		dengbei("pack", source, "-o", filepath.Join(disk, "package"), "--unit", "市民政局", "--year", "2025"),
		repo("restore", "latest", "--target", filepath.Join(disk, "restored")),
	} {
		if said, err := cmd.CombinedOutput(); err == nil || !failedSync.Match(said) {
			t.Errorf("%v: %v; want a failed sync\n%s", cmd.Args[1:], err, said)
		}
	}

	repair()
	chunktest.Run(t, repo("restore", "latest", "--verify", "--target", filepath.Join(disk, "restored")))
	info, err := os.Stat(filepath.Join(disk, "restored", source, "0/a.txt"))
	must(t, err)
	if !info.ModTime().Equal(modified) {
		t.Errorf("the restored file is of %s; want %s", info.ModTime(), modified)
	}
}
