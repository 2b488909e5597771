package upload

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// silentCentre stands for one that waits for the rest of a file.
type silentCentre struct {
	nodepb.Submissions_SubmitClient
}

func (silentCentre) Recv() (*nodepb.SubmitReply, error) {
	return nil, errors.New("the client waits for an answer")
}

func TestFileThatChangesItsLengthIsNamed(t *testing.T) {
	for _, size := range []int64{0, 1, sendBytes, 2*sendBytes + 1} {
		file := filepath.Join(t.TempDir(), "a.bin")
		clitest.WriteFile(t, file, make([]byte, 2*sendBytes))
		p := packFolders(t, filepath.Dir(file))
		if err := os.Truncate(file, size); err != nil {
			t.Fatal(err)
		}
		_, err := new(link).exchange(silentCentre{}, func() error { return p.sendFiles(&wire{}, nil, func(int64) {}) })
		if refusal, ok := errors.AsType[*intake.RuleError](err); !ok || refusal.Item != "a.bin" {
			t.Errorf("at %d bytes: %v; want a.bin refused", size, err)
		}
	}
}
