//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/gateway"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func (d *doors) api(t *testing.T) {
	unit, registrar := d.people[identity.Registrant], d.people[identity.Registrar]
	t.Run("Example", func(t *testing.T) {
		needs(t, "curl", "jq", "openssl")
		dir := folder(t, map[string]string{"通知 1.txt": strings.Repeat("关于报送的通知\n", 20_000)})
		certificate, policy := filepath.Join(dir, "certificate"), filepath.Join(dir, "policy")
		for range 2 {
			cmd := exec.CommandContext(t.Context(), "../../docs/examples/hand-in.sh", unit.site, d.Path("registrants", d.home.Code), "通知", dir+"/通知 1.txt")
			cmd.Env, cmd.Stderr = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + dir, "CURL_CA_BUNDLE=" + d.roots}, t.Output()
			out, err := cmd.Output()
			must(t, err, os.WriteFile(certificate, out, 0o600))
		}
		text, err := base64.StdEncoding.DecodeString(unit.json(t, "GET Network/Policy", "").field(t, "policy"))
		must(t, err, os.WriteFile(policy, text, 0o600))
		if verdicts, err := d.Verify(t.Context(), policy, []string{certificate}); !verdicts[certificate].Holds {
			t.Errorf("the certificate: %+v, %v", verdicts, err)
		}
	})
	t.Run("Upload", func(t *testing.T) {
		scan := content("scan", 6<<20)
		p, err := d.home.Registrant.Pack("扫描件", map[string][]byte{"扫描件.bin": scan})
		must(t, err)
		const kind, plain = "Content-Type", "application/octet-stream"
		unit.json(t, "POST uploads", string(p.Description), kind, plain).want(t, http.StatusForbidden, "SIGNATURE")
		unit.json(t, "POST uploads", string(p.Description), kind, plain, "Dengbei-Signature", base64.StdEncoding.EncodeToString(p.Signature)).want(t, 200, "announced")
		file := "uploads/" + p.ID + "/0/0"
		unit.ask(t, "PATCH "+gateway.Prefix+file, io.MultiReader(bytes.NewReader(scan[:5<<20]), iotest.ErrReader(io.ErrClosedPipe)), kind, plain).want(t, 0)
		var offset int
		network.Until(t, time.Minute, "what came before the break counts", func(context.Context) (err error) {
			if offset, err = strconv.Atoi(unit.json(t, "GET uploads/"+p.ID, "").field(t, "lacking", "files", "offset")); offset == 0 {
				err = errors.New("nothing is there")
			}
			return err
		})
		unit.json(t, "PATCH "+file, "x", kind, plain).want(t, http.StatusConflict, "OFFSET", strconv.Itoa(offset))
		unit.json(t, "PATCH "+file+"7", "x", kind, plain).want(t, http.StatusConflict, "NOT_LACKING")
		if a := unit.json(t, "PATCH "+file, string(scan[offset:]), kind, plain, "Upload-Offset", strconv.Itoa(offset)); a.field(t, "receipt", "submission") != p.ID {
			t.Errorf("the rest: %s; want the receipt", a.text)
		}
	})
	t.Run("Lines", func(t *testing.T) {
		p, b64 := deliver(t, d.home, "逐行"), base64.StdEncoding.EncodeToString
		first := fmt.Sprintf(`{"announcement":{"submission":%q,"signature":%q}}`+"\n", b64(p.Description), b64(p.Signature))
		send := func(lines string) response {
			return unit.json(t, "POST Submissions/Submit", lines, "Content-Type", "application/x-ndjson")
		}
		send(fmt.Sprintf(`{"announcement":{"digest":%q}}`, b64(make([]byte, 32)))).want(t, http.StatusOK, "wanted", "event: problem", "INVALID")
		send("{").want(t, http.StatusBadRequest, "INVALID")
		send(first+fmt.Sprintf(`{"file":{"data":%q,"last":true}}`, b64(p.Files["收文/正文.txt"]))).want(t, http.StatusOK, "receipt", "event: end")
	})
	t.Run("Problems", func(t *testing.T) {
		registrar.json(t, "GET Records/List?registrnat=x", "").want(t, http.StatusBadRequest, "registrnat")
		registrar.json(t, "GET Submissions/Decide", "").want(t, http.StatusMethodNotAllowed, "NO_ROUTE")
		registrar.json(t, "POST Peering/Propose", "{}").want(t, http.StatusNotFound, "NO_ROUTE")
		registrar.json(t, "GET Records/Show?level=LINEARIZABLE&number="+d.record.number, "").want(t, http.StatusOK, d.repository)
		d.people[stranger].json(t, "GET ", "").want(t, http.StatusOK, "Records/Show", `id="node.v1.Receipt"`)
	})
	t.Run("Idempotency", func(t *testing.T) {
		first := registrar.json(t, "POST Accounts/AddToken", tokenRequest, "Idempotency-Key", "1").field(t, "secret")
		registrar.json(t, "POST Accounts/AddToken", tokenRequest, "Idempotency-Key", "1").want(t, http.StatusOK, first)
		registrar.json(t, "POST Accounts/AddToken", "{}", "Idempotency-Key", "1").want(t, http.StatusUnprocessableEntity, "KEY_REUSED")
		if d.people[identity.Custodian].json(t, "POST Accounts/AddToken", tokenRequest, "Idempotency-Key", "1").field(t, "secret") == first {
			t.Error("somebody else gets the answer by its key")
		}
		d.used["an API token"] = first
	})
}

const tokenRequest = `{"name":"watch","methods":["Records/List","Submissions/Watch"],"networks":["127.0.0.1/32"],"valid_seconds":3600}`

// restic has the custodian read his centre's repository with stock restic, at home and at the holder.
func (d *doors) restic(t *testing.T) {
	needs(t, "restic")
	custodian, base := d.people[identity.Custodian], "/restic/"+d.repository+"/"
	planted := fmt.Sprintf("snapshots/%x", sha256.Sum256([]byte("planted")))
	must(t, os.WriteFile(d.home.Config.Path("repositories", d.repository, planted), []byte("planted"), 0o600))
	custodian.ask(t, "GET "+base+planted, nil).want(t, http.StatusNotFound)
	custodian.ask(t, "POST "+base+planted, strings.NewReader("planted")).want(t, http.StatusForbidden)
	custodian.ask(t, "DELETE "+base+"config", nil).want(t, http.StatusForbidden)
	d.load(t, d.holder.Config.Path("credentials"), "custodian").ask(t, "GET "+base+"config", nil).want(t, http.StatusForbidden, "is of centre")
	r, err := d.home.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: d.record.number})
	must(t, err)
	for _, c := range d.Centres {
		cmd := exec.CommandContext(t.Context(), "restic", "--no-cache", "--cacert", d.roots, "--tls-client-cert", pemFile(t, custodian.cred.Cert),
			"--password-file", d.home.Config.Path("keys", "repository-"+d.repository+".password"), "dump", strings.TrimPrefix(r.GetRecord().GetSnapshot(), "sha256:"), "/")
		cmd.Env, cmd.Stderr = []string{"RESTIC_REPOSITORY=rest:https://custodian:" + custodian.secret + "@" + c.Config.Web.Listen + base}, t.Output()
		if out, err := cmd.Output(); err != nil || !bytes.Contains(out, []byte(closedText)) {
			t.Errorf("restic at %s: %d bytes without the record, %v", c.Code, len(out), err)
		}
	}
}
