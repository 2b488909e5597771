package submission

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

func TestWhatTheAgentMakesOfAnAnswer(t *testing.T) {
	for _, tt := range []struct {
		name    string
		reply   *nodepb.SubmitReply
		err     error
		refused bool
		receipt bool
	}{
		{"a receipt", &nodepb.SubmitReply{Receipt: &nodepb.Receipt{}}, nil, false, true},
		{"a centre that was recovered", &nodepb.SubmitReply{Existing: true}, nil, false, false},
		{"a key that was replaced", nil, &rpc.Error{Code: codes.PermissionDenied, Reason: "SIGNATURE"}, true, false},
		{"a record that has another successor", nil, &rpc.Error{Code: codes.FailedPrecondition, Reason: "SUPERSEDED"}, true, false},
		{"a file that has changed", nil, &intake.RuleError{Rule: intake.RuleContent}, true, false},
		{"a centre that is away", nil, &rpc.Error{Code: codes.Unavailable}, false, false},
		{"a full centre", nil, &rpc.Error{Code: codes.ResourceExhausted, Reason: "QUARANTINE_FULL"}, false, false},
	} {
		receipt, err := agentReceipt(tt.reply, tt.err)
		if errors.Is(err, agent.ErrRefused) != tt.refused || !errors.Is(err, tt.err) || (receipt != nil) != tt.receipt {
			t.Errorf("%s: %q, %v", tt.name, receipt, err)
		}
	}
}

func TestAJobHasItsColumns(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "agent.yaml")
	clitest.WriteFile(t, file, []byte("{node: 'centre:7400', credential: ., state: state, jobs: [{name: a, folder: out, columns: 列.txt}]}"))
	clitest.WriteFile(t, filepath.Join(dir, "列.txt"), []byte("事由=题名\n"))
	clitest.WriteFile(t, filepath.Join(dir, "out", "收文", "目录.csv"), []byte("事由,责任者\n通知,民政局\n"))
	clitest.WriteFile(t, filepath.Join(dir, "out", "收文", "通知.txt"), []byte("正文\n"))
	cfg, err := agent.Load(file)
	if err == nil {
		_, err = identity.LoadOrCreateSigningKey(filepath.Join(dir, cli.SigningKeyFile))
	}
	if err != nil {
		t.Fatal(err)
	}
	c := &agentCentre{client: &rpc.Client{Subject: identity.Subject{Code: "330102", Account: "minzheng"}}, credential: dir}
	p, err := c.Pack(t.Context(), agent.Request{Job: &cfg.Jobs[0], Folder: filepath.Join(dir, "out", "收文")})
	if err != nil || !strings.Contains(string(p.Description), "事由=题名") {
		t.Errorf("Pack = %v; want a description that keeps the mapping", err)
	}
}

func TestAJobWarnsOfSecrecyOrStops(t *testing.T) {
	dir := t.TempDir()
	file, folder := filepath.Join(dir, "agent.yaml"), filepath.Join(dir, "out", "收文")
	clitest.WriteFile(t, file, []byte(`{node: 'centre:7400', credential: ., state: state, jobs: [
  {name: warns, folder: out, statement: 已于2020年解密}, {name: stops, folder: other, statement: 已于2020年解密, stop_on_secrecy: true},
  {name: plain, folder: third}]}`))
	clitest.WriteFile(t, filepath.Join(folder, "通知.txt"), []byte("机密★10年\n通知\n"))
	cfg, err := agent.Load(file)
	if err == nil {
		_, err = identity.LoadOrCreateSigningKey(filepath.Join(dir, cli.SigningKeyFile))
	}
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	client := &rpc.Client{Subject: identity.Subject{Code: "330102", Account: "minzheng"}}
	c := &agentCentre{client: client, credential: dir, log: slog.New(slog.NewTextHandler(&log, nil))}

	p, err := c.Pack(t.Context(), agent.Request{Job: &cfg.Jobs[0], Folder: folder})
	if err != nil || !strings.Contains(string(p.Description), "已于2020年解密") || !strings.Contains(log.String(), "通知.txt") {
		t.Errorf("Pack = %v, logged %q; want a description with the statement, and a warning about the file", err, log.String())
	}
	if _, err := c.Pack(t.Context(), agent.Request{Job: &cfg.Jobs[1], Folder: folder}); !errors.Is(err, intake.ErrRule) {
		t.Errorf("Pack with stop_on_secrecy = %v; want a refusal", err)
	}
	if _, err := c.Pack(t.Context(), agent.Request{Job: &cfg.Jobs[2], Folder: folder}); !errors.Is(err, intake.ErrRule) {
		t.Errorf("Pack without a statement = %v; want a refusal", err)
	}
}
