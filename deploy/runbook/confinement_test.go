//go:build e2e

package runbook

import (
	"fmt"
	"strings"
)

// reach prints what its process can get at. The port is that of the test's own node.
const reach = `#!/bin/bash
exec 2>/dev/null
echo -n "$(id -un)"
cat /var/lib/dengbei/credentials/node.key >/dev/null && echo -n ' key'
cat /etc/dengbei/node.yaml >/dev/null && echo -n ' configuration'
(: >/dev/tcp/%s/7443) && echo -n ' port'
grep -q /dengbei.service /proc/self/cgroup && echo -n ' cgroup'
echo`

// confineWithoutLandlock puts a wrapper in the place of LibreOffice and Tesseract. Under Landlock it could not write its findings.
func (m *machine) confineWithoutLandlock() {
	const confined = "can reach neither the data directory nor the network"
	m.says(dengbei("node doctor"), confined)

	m.run("mkdir -p /opt/test; cat >/opt/test/reach; chmod 755 /opt/test/reach", fmt.Sprintf(reach, addresses["330102"]))
	m.says("sudo -u dengbei /opt/test/reach", "^dengbei key configuration port$")
	for role, program := range map[string]string{"converter": "soffice", "viewer": "soffice", "ocr": "tesseract"} {
		m.run(fmt.Sprintf("cat >/opt/test/%s; chmod 755 /opt/test/%[1]s", role),
			"#!/bin/sh", "/opt/test/reach >>/var/cache/dengbei-render/"+role, "exec "+program+` "$@"`)
	}
	m.run("cat >>/etc/dengbei/node.yaml", "viewer: {libreoffice: /opt/test/viewer, tesseract: /opt/test/ocr}", "conversion: {libreoffice: /opt/test/converter}")
	m.overrideRenderService("SystemCallFilter=~landlock_create_ruleset")
	m.run("systemctl restart dengbei")

	m.run(`mkdir -p second; printf '{\\rtf1 Minutes of the land committee}' >second/minutes.rtf; convert record/scan.png -border 2 second/scan.png`)
	m.viewAndConvert(m.submitFolder("second"))
	for _, role := range []string{"converter", "viewer", "ocr"} {
		if got := m.run("sort -u /var/cache/dengbei-render/" + role); got != "dengbei-render" {
			m.t.Errorf("the %s reaches: %s", role, got)
		}
	}

	m.overrideRenderService("PrivateNetwork=no", "RestrictAddressFamilies=", "InaccessiblePaths=/opt/test")
	m.says(dengbei("node doctor"), "or can reach the data directory or the network")
	m.says(dengbei("node doctor"), "cannot read /opt/test/ocr")
	m.overrideRenderService()
	m.run("systemctl stop dengbei-render.socket")
	m.says(dengbei("node doctor"), "the render service does not answer")
	m.run("sed -i /opt.test/d /etc/dengbei/node.yaml; systemctl restart dengbei")
	m.says(dengbei("node doctor"), confined)
}

func (m *machine) overrideRenderService(settings ...string) {
	m.run("dir=/etc/systemd/system/dengbei-render@.service.d; mkdir -p $dir; cat >$dir/test.conf; systemctl daemon-reload", "[Service]", strings.Join(settings, "\n"))
}
