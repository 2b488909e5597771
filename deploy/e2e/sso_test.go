//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/node/client/launch"
	"dengbei/node/identity"
)

// envProvider names the directory of the npm package oidc-provider.
const envProvider = "DENGBEI_OIDC_PROVIDER"

// TestInstitutionSignIn signs in through a real OpenID Connect provider, and with a password once that is down.
func TestInstitutionSignIn(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(os.Getenv(envProvider)); err != nil {
		t.Skipf("set %s to the directory of the npm package oidc-provider", envProvider)
	}
	var stopProvider func()
	w, c := loneCentre(t, func(c *started) string {
		ports, err := launch.FreePorts(1)
		must(t, err)
		secret, port := filepath.Join(t.TempDir(), "secret"), strconv.Itoa(ports[0])
		must(t, os.WriteFile(secret, []byte("\uFEFFtest-secret\r\n"), 0o600))
		address := "127.0.0.1:" + port
		stopProvider = serveUntilKilled(t, "tcp", address,
			exec.CommandContext(t.Context(), "node", "testdata/provider.mjs", os.Getenv(envProvider), port, c.site+"/console/sign-in/return"))
		return fmt.Sprintf("oidc: {issuer: 'http://%s', client_id: dengbei, secret_file: %q}\n", address, secret)
	})
	signedOut := func() *browser {
		return w.b.do(c.noSession()).open(c.site + "/console/records")
	}
	code := func(role identity.Role) string {
		code, err := totp.GenerateCode(c.factors[role][1], time.Now().Add(30*time.Second)) // the present step may have been used
		must(t, err)
		return code
	}
	w.as(c, identity.Registrar, "people").click("[href$='people/link']")
	accountOf := func(role string) string {
		return w.b.text(fmt.Sprintf(`[...document.querySelectorAll("option")].find(o => o.text.includes(%q)).value`, role))
	}
	custodian, auditor := accountOf("保管员"), accountOf("审计员")

	signedOut().look("sso-sign-in").click("#provider").fill("[name=login]", "1001").click("button").sees("还没有关联账户").sees("1001").look("sso-unlinked")
	w.as(c, identity.Registrar, "people/link").fill("[name=account]", custodian, "[name=subject_id]", "1001").look("sso-link").click("#job .main").sees("已提交复核")
	signedOut().click("#provider").sees("还没有关联账户")
	w.as(c, identity.Security, "reviews").sees("1001").look("sso-review").click("[value=approve]")
	w.as(c, identity.Registrar, "people/link").fill("[name=account]", auditor, "[name=subject_id]", "1001").click("#job .main").sees("一人不能有两个账户")

	w.as(c, identity.Security, "people").sees("1001").look("sso-people").click(fmt.Sprintf("[action$='%s/suspend'] button", custodian))
	signedOut().click("#provider").fill("[name=code]", code(identity.Custodian)).click(".main").sees("停用")
	w.as(c, identity.Security, "people").click(fmt.Sprintf("[action$='%s/unlock'] button", custodian))
	response := signedOut().click("#provider").sees("已确认您的身份").look("sso-code").text("location.href")
	w.b.fill("[name=code]", code(identity.Auditor)).click(".main").sees("验证码不正确").
		fill("[name=code]", code(identity.Custodian)).click(".main").until(`document.querySelector("nav") && location.pathname == "/console/records"`)
	signedOut().open(response).sees("答复无效")

	stopProvider()
	signedOut().click("#provider").sees("请用口令登录").
		fill("[name=account]", auditor, "[name=password]", c.factors[identity.Auditor][0], "[name=code]", code(identity.Auditor)).
		click(".main").until(`document.querySelector("nav")`)
}
