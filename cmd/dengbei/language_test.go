package main

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
)

// runIn runs a command line with an environment of NAME=value words.
func runIn(t *testing.T, env, line string) (output string, code int) {
	var out strings.Builder
	getenv := func(name string) string {
		for _, pair := range strings.Fields(env) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return ""
	}
	code = run(t.Context(), strings.Fields(line), &term.Console{Out: &out, Err: &out, Env: getenv})
	return out.String(), code
}

const chinese = "LANG=zh_CN.UTF-8"

func TestTheLocaleChoosesTheLanguage(t *testing.T) {
	for env, want := range map[string]bool{
		chinese: true, "LANG=zh": true, "LANG=en_US.UTF-8 LC_MESSAGES=zh_CN.utf8": true, "LC_MESSAGES=C LC_ALL=zh_SG": true,
		"LANG=C.UTF-8": false, chinese + " LC_ALL=C": false, "LANG=zh_CN.GBK": false, "LANG=zhx_CN": false,
	} {
		if out, _ := runIn(t, env, "--help"); strings.Contains(out, "== 登记单位") != want || strings.Contains(out, "== Units") == want {
			t.Errorf("%s: want Chinese %t, with the commands by role:\n%s", env, want, out)
		}
	}
}

func TestChineseErrorsKeepExitCodesAndJSON(t *testing.T) {
	for line, want := range map[string]string{
		"frobnicate":                         `没有 "frobnicate" 这个命令`,
		"record show":                        "需要 1 个参数，实际给出 0 个",
		"record list --limit x":              `选项 "--limit" 不能取值 "x"`,
		"submission reject 00":               "须用 --reason 写明理由",
		"records ls":                         "请指明节点",
		"record list --bogus":                "没有 --bogus 这个选项",
		"record list -Z":                     "没有 -Z 这个选项",
		"record list --limit":                "选项 --limit 缺少取值",
		"record states --lang fr":            "--lang 无效，可选：zh-CN, en",
		"certificate verify gone --policy p": "找不到文件或目录 gone",
	} {
		_, wantCode := runIn(t, "LC_ALL=C", line)
		if out, code := runIn(t, chinese, line); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d, %s; want exit %d, %s", line, code, out, wantCode, want)
		}
		english, _ := runIn(t, "LC_ALL=C", "--json "+line)
		if out, _ := runIn(t, chinese, "--json "+line); out != english {
			t.Errorf("--json %s: %s; want %s", line, out, english)
		}
	}
}

func TestClerksHelpIsChinese(t *testing.T) {
	clerks := strings.Fields("submit pack inspect certificate record submission item restore use verification disposal report due import")
	sentence := regexp.MustCompile(`\b(the|of|to|with|that|for|is) [a-z]+`)
	for all := newRoot().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		path := strings.Fields(all[0].CommandPath())[1:]
		if !slices.Contains(clerks, path[0]) {
			continue
		}
		out, _ := runIn(t, chinese, strings.Join(path, " ")+" --help")
		for line := range strings.Lines(out) {
			if !strings.HasPrefix(line, "  dengbei") && sentence.MatchString(line) {
				t.Errorf("internal/help/commands.zh-CN.json lacks a text of %s: %s", path, line)
			}
		}
	}
}

func TestChineseHelpNamesOnlyWhatExists(t *testing.T) {
	var texts map[string]string
	content, err := os.ReadFile("internal/help/commands.zh-CN.json")
	if err == nil {
		err = json.Unmarshal(content, &texts)
	}
	if err != nil {
		t.Fatal(err)
	}
	root := newRoot()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpFlag()
	root.InitDefaultVersionFlag()
	var has func(cmd *cobra.Command, flag string) bool
	has = func(cmd *cobra.Command, flag string) bool {
		return cmd.Flag(flag) != nil || slices.ContainsFunc(cmd.Commands(), func(c *cobra.Command) bool { return has(c, flag) })
	}
	for key := range texts {
		path, flag, _ := strings.Cut(strings.TrimSuffix(key, " ..."), "--")
		if cmd, rest, err := root.Find(strings.Fields(path)); err != nil || len(rest) > 0 || flag != "" && !has(cmd, flag) {
			t.Errorf("there is no %q", key)
		}
	}
}
