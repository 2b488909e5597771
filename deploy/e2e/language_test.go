//go:build e2e

package e2e

import (
	"context"
	"regexp"
	"strings"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
)

// shownText gives the path of a page and what it says, a line for each text, also in folded parts and labels. It leaves out code, what people have typed,
// and the folded English original of a message.
const shownText = `(() => {
	const page = document.body.cloneNode(true);
	page.querySelectorAll("script, noscript, style, code, .secret, textarea, details.original > p").forEach(e => e.remove());
	const texts = [location.pathname, document.title], walk = document.createTreeWalker(page, NodeFilter.SHOW_TEXT);
	while (walk.nextNode()) texts.push(walk.currentNode.data);
	for (const name of ["aria-label", "title", "alt"]) page.querySelectorAll("[" + name + "]").forEach(e => texts.push(e.getAttribute(name)));
	return document.documentElement.lang == "zh-CN" ? texts.join("\n") : "";
})()`

var (
	// notLanguage is what has no Chinese form: commands, paths, keys, digests, and names of files, formats and products.
	notLanguage = regexp.MustCompile(`dengbei[ -~]*|[!-~]{20,}|[\w-]*[/._][\w/.-]*[a-z]\w*|\w+_\w+|\b[0-9a-f]{8,}\b|` +
		`[A-Z][ -~]*（(x-)?fmt/\d+）|https://|Sheet1|English|Cookie|Microsoft[ -~]*|Linux|Windows|Excel|Word|PowerPoint|JavaScript|BagIt|LibreOffice|Ghostscript|siegfried|pronom|\btar\b`)
	// typedByTests are the names that the tests give to accounts, units, records, sites and policies.
	typedByTests = regexp.MustCompile(`clerk|danwei|wangfang|minzheng|catalogue only|second|none|-archive|(^|（)(operator|security|auditor|registrar|custodian)(）|\s*$)`)

	englishWord   = regexp.MustCompile(`\b[A-Za-z][a-z]{2,}\b`)
	englishPhrase = regexp.MustCompile(`[a-z]{2} [a-z]{2}`)
	bareID        = regexp.MustCompile(`\d{6}/[a-z]|@\d{6}|\d{6}-standard|[0-9a-f]{16}`)

	// documents are printed and signed, with their IDs and digests in full.
	documents = regexp.MustCompile(`/(certificate|report|inspect|forms|proof|verify|print|escrow/plan)$|/(drills|verifications)/\w+$`)
)

// clerkText is what a page says outside its technical details, code included; nothing for the operator's and the installer's pages.
// The digests that the national forms ask for are left out, and so are secrets that have to be passed on.
const clerkText = `(() => {
	if (/系统管理员$/.test(document.querySelector("header .who")?.innerText) || location.pathname.startsWith("/setup/")) return "";
	const page = document.body.cloneNode(true);
	page.querySelectorAll("script, style, .technical, details.original, .digest, .secret, #enrol-link").forEach(e => e.remove());
	const texts = [], walk = document.createTreeWalker(page, NodeFilter.SHOW_TEXT);
	while (walk.nextNode()) texts.push(walk.currentNode.data);
	page.querySelectorAll("[placeholder]").forEach(e => texts.push(e.placeholder));
	return texts.join("\n");
})()`

// machinery matches commands, flags, configuration keys, OIDs, English format names, long IDs, times in UTC and server paths.
var machinery = regexp.MustCompile(`dengbei( [a-z]|-verify)|--[a-z]{2}|[a-z]_[a-z]|(\d+\.){4}\d|fmt/\d|Microsoft|Format|Document|[0-9a-f]{16}|` +
	`\d{6}/[a-z]|@\d{6}|\d{6}-standard|\dT\d\d:\d\d|\.yaml|/etc/|\.md\b|\.xlsx:\S`)

// reportSubject matches the number of a verification report and the digests that it answers for, without which it says nothing.
var reportSubject = regexp.MustCompile(`sha256:[0-9a-f]{64}|\b[0-9a-f]{32}\b`)

// isForeign reports whether a text of a Chinese page is in English, or has an ID in the place of a name.
func isForeign(path, text string) bool {
	words := typedByTests.ReplaceAllString(notLanguage.ReplaceAllString(text, "…"), "")
	if documents.MatchString(path) || strings.HasSuffix(path, "/settings") { // which explains the words that a setting takes
		return englishPhrase.MatchString(words)
	}
	return englishWord.MatchString(words) || bareID.MatchString(text)
}

// readLanguage notes English words and bare IDs, if the page is in Chinese.
func (b *browser) readLanguage() *browser {
	b.t.Helper()
	if b.foreign == nil || b.lang == "en" {
		return b
	}
	var shown, forClerk string
	network.Until(b.t, browserWait, "the page is read", func(context.Context) (err error) { // a live page may be reloading
		if shown, err = b.try(chromedp.Evaluate[string](shownText)); err == nil {
			forClerk, err = b.try(chromedp.Evaluate[string](clerkText))
		}
		return err
	})
	path, text, _ := strings.Cut(shown, "\n")
	for line := range strings.Lines(forClerk) {
		if strings.Contains(path, "/verif") {
			line = reportSubject.ReplaceAllString(line, "")
		}
		if machinery.MatchString(line) {
			b.foreign["to a clerk: "+strings.TrimSpace(line)] = path
		}
	}
	for line := range strings.Lines(text) {
		if isForeign(path, line) {
			b.foreign[strings.TrimSpace(line)] = path
		}
	}
	return b
}
