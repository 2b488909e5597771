//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// trustJobs are the pages that [TestLicensedCA] and [TestInstitutionSignIn] use.
var trustJobs = []string{"keys/request", "keys/install", "people/link"}

// loneCentre sets a centre up in the browser and restarts it with more configuration. Its pages are checked from then on.
func loneCentre(t *testing.T, more func(*started) string) (*walk, *started) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a node and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	w := newWalk(t)
	axe, c := w.b.axe, w.start("420100", "武汉市")
	w.looked, w.b.axe = nil, ""
	w.found(c)
	w.enrolOfficers(c)
	w.saveShares(c)
	w.confirmSheet(c)
	file := filepath.Join(c.dir, "node.yaml")
	must(t, os.WriteFile(file, []byte(textOf(t, file)+"\n"+more(c)), 0o600))
	w.run(c)
	w.reload(c, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
	w.b.axe = axe
	t.Cleanup(func() {
		for _, found := range w.b.barriers {
			t.Error(found)
		}
	})
	return w, c
}

// opensslCA is the beginning of scripts that run an SM2 CA. OpenSSL has to be told the user ID of GM/T 0009.
const opensslCA = `id=distid:1234567812345678
printf '[ca]\ndefault_ca=d\n[d]\ndatabase=index\ncrlnumber=number\ndefault_md=sm3\ndefault_crl_days=7\ncertificate=root.pem\nprivate_key=root.key\n' >ca.cnf
crl() { echo 01 >number; openssl ca -config ca.cnf -gencrl -sigopt $id -out "$1"; }
`

// TestLicensedCA has a CA made by openssl certify the authority's SM2 key, and revoke it between two records.
func TestLicensedCA(t *testing.T) {
	t.Parallel()
	needs(t, "openssl")
	stampRoots, stamping := timeOffice(t)
	w, c := loneCentre(t, func(*started) string { return "authority_sm2: true\n" + stamping })
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	run := func(program string, args ...string) (string, int) {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}
	ca := func(script string) {
		t.Helper()
		if out, status := run("sh", "-ec", opensslCA+script); status != 0 {
			t.Fatalf("%s\n%s", script, out)
		}
	}
	save := func(name, selector, pattern string) {
		file := w.b.download(selector, pattern)
		must(t, errors.Join(os.WriteFile(in(name), []byte(textOf(t, file)), 0o600), os.Remove(file)))
	}

	w.reload(c, identity.Operator, "keys", `!!document.querySelector("[href$='keys/request']")`)
	w.b.click("[href$='keys/request']").fill("[name=institution]", "武汉市档案局").look("chain-request").click("#job .main")
	save("own.csr", "[download$=csr]", "*.csr")
	ca(`for ca in root other; do
		openssl genpkey -algorithm SM2 -out $ca.key
		openssl req -x509 -key $ca.key -sm3 -sigopt $id -utf8 -subj /CN=测试认证中心 -days 900 -out $ca.pem
	done
	echo keyUsage=critical,digitalSignature,nonRepudiation >usage
	openssl x509 -req -in own.csr -vfyopt $id -CA root.pem -CAkey root.key -sm3 -sigopt $id -extfile usage -days 30 -outform DER -out own.cer
	openssl crl2pkcs7 -nocrl -certfile root.pem -outform DER -out ca.p7b
	: >index; crl clean.crl`)
	w.as(c, identity.Operator, "keys/install").choose("[name=issued]", in("root.key")).click("#job .main").sees("所给文件不是机构证书").
		choose("[name=issued]", in("own.cer")).click("#job .main").sees("证书链不完整").look("chain-install").
		choose("[name=issued]", in("own.cer")).choose("[name=issuers]", in("ca.p7b"))
	w.byTwo(c, identity.Security)
	w.b.look("chain-review")
	w.as(c, identity.Operator, "due").sees("机构证书须续办")
	w.as(c, identity.Operator, "keys").sees("测试认证中心").look("chain-keys")
	save("chain.pem", "[download$=pem]", "*.pem")

	register := func(name string) (held *certificate.Certificate) {
		w.as(c, identity.Registrar, "units/add").fill("[name=unit_name]", "单位"+name, "[name=short_name]", name).click("#job .main")
		w.as(c, identity.Registrar, "browsers?unit="+c.code+"/"+name)
		w.as(c, identity.Registrar, "records/"+w.register(c, name))
		network.Until(t, time.Minute, "it is time-stamped", func(context.Context) (err error) {
			save(name+".txt", "[href$='certificate.txt']", "*.tlog-proof")
			if held, err = certificate.Parse([]byte(textOf(t, in(name+".txt")))); err == nil && len(held.Times) == 0 {
				err = errors.New("not yet")
			}
			return err
		})
		save(name+".pdf", w.b.unwarnedPDF(), "*.pdf")
		return held
	}
	early := register("early")
	ca(`sleep 3; openssl ca -config ca.cnf -revoke own.cer -crl_reason keyCompromise; crl revoked.crl`) // a time-stamp is accurate to a second
	register("late")
	save("policy.txt", "[href$='policy.txt']", "*policy*")

	_, second, _ := strings.Cut(early.Signature, " ")
	statement := tlog.CertificateStatement(early.Fields[tlog.FieldOrigin].Value, early.Fields[tlog.FieldNumber].Value, early.Index, early.Commitment())
	must(t, os.WriteFile(in("statement"), statement, 0o600))
	ca(`openssl verify -vfyopt $id -CAfile root.pem chain.pem
	openssl x509 -in chain.pem -pubkey -noout >own.pub
	echo ` + second + ` | base64 -d >signature
	openssl dgst -sm3 -verify own.pub -sigopt $id -signature signature statement`)

	for _, tt := range []struct {
		file, root, crl, stamps string
		status                  int
		says                    string
	}{
		{"early.pdf", "root.pem", "", "", 0, "签名者为“武汉市档案局”，由“测试认证中心”认证。未提供吊销列表"},
		{"early.txt", "root.pem", "clean.crl", "", 0, "未被吊销"},
		{"early.pdf", "other.pem", "", "", 1, "所给根证书不能证明"},
		{"early.pdf", "root.pem", "revoked.crl", stampRoots, 0, "被吊销；时间戳证明登记在此之前"},
		{"early.pdf", "root.pem", "revoked.crl", "", 1, "被吊销"},
		{"late.pdf", "root.pem", "revoked.crl", stampRoots, 1, "被吊销"},
	} {
		args := []string{tt.file, "--policy", "policy.txt", "--ca-roots", tt.root}
		w.b.open(c.site+"/verify?lang="+w.b.lang).press("#chain summary").choose("[name=certificate]", in(tt.file)).choose("[name=ca_roots]", in(tt.root))
		if tt.crl != "" {
			args = append(args, "--crl", tt.crl)
			w.b.choose("[name=crl]", in(tt.crl))
		}
		if tt.stamps != "" {
			args = append(args, "--tsa-roots", tt.stamps)
			w.b.choose("[name=tsa_roots]", tt.stamps)
		}
		if strings.HasSuffix(tt.file, ".txt") {
			args = append(args, "--chain", "chain.pem")
			w.b.look("chain-verify")
		}
		if out, status := run(programs.Verify, args...); status != tt.status || !strings.Contains(out, tt.says) {
			t.Errorf("%q: exit status %d, want %d and %q\n%s", args, status, tt.status, tt.says, out)
		}
		if w.b.click(".main").sees(tt.says).until(`!!document.querySelector("#answer.good") == %t`, tt.status == 0); tt.stamps != "" {
			w.b.look(fmt.Sprint("chain-answer-", tt.status))
		}
	}
}
