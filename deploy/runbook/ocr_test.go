//go:build e2e

package runbook

import "fmt"

// readWithPPOCR installs the second package, and looks at its program while that runs.
func (m *machine) readWithPPOCR() {
	m.says(dengbei("node doctor"), "Tesseract reads scans")
	m.run("dpkg --install dengbei-ocr_*.deb; systemctl restart dengbei")
	m.says(dengbei("node doctor"), "PP-OCRv4 reads scans")

	m.run("mkdir third; convert record/scan.png -rotate 90 third/scan.png")
	number := m.submitFolder("third")
	m.waitUntilFound(number)
	m.run(fmt.Sprintf("grep -rq PP-OCRv4 /var/lib/dengbei/text/%s", number))
	m.run("for i in $(seq 120); do [ -n \"$(grep -rL PP-OCRv4 /var/lib/dengbei/text)\" ] || exit 0; sleep 1; done; false") // Tesseract's pages are read again

	const reader = "pid=$(pgrep -n -x dengbei-ocr); "
	m.says(reader+"ps -o user:20= -p $pid", "^dengbei-render$")
	m.says(reader+"nsenter --target $pid --mount --net setpriv --reuid dengbei-render --regid dengbei-render --clear-groups /opt/test/reach", "^dengbei-render$")
}
