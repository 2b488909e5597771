package submission

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/agent"
)

// trustedFiles returns the files whose writers can run commands as the agent: its configuration, and the programs and scripts of its exports.
func trustedFiles(config string, jobs []agent.Job) []string {
	files := []string{config}
	for _, job := range jobs {
		if job.Export != nil {
			files = append(files, exportFiles(job.Export)...)
		}
	}
	return files
}

// exportFiles returns the program of an export, the files that its arguments name, and where links among these lead.
func exportFiles(e *agent.Export) (files []string) {
	if program, err := exec.LookPath(e.Command[0]); err == nil {
		files = append(files, program)
	} else if filepath.IsAbs(e.Command[0]) { // somebody may yet put it there
		files = append(files, e.Command[0])
	}

	// An export runs in an empty folder, so a script has an absolute path: as an argument, or in one, as in @FILE, --file=FILE or a command line.
	for _, arg := range e.Command[1:] {
		quoted := strings.FieldsFunc(arg, func(r rune) bool { return strings.ContainsRune("\"'`=@", r) })
		words := strings.FieldsFunc(arg, func(r rune) bool { return strings.ContainsRune("\"'`=@ ;&|<", r) })
		for _, path := range slices.Concat([]string{arg}, quoted, words) {
			if !filepath.IsAbs(path) || slices.Contains(e.Collect, path) {
				continue
			}
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				files = append(files, path)
			}
		}
	}

	for _, path := range files {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			files = append(files, target)
		}
	}
	return files
}
