package repo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"dengbei/chunkstore/repository"
	"dengbei/cmd/dengbei/term"
)

// password finds the password: by file, by command, in RESTIC_PASSWORD, or from a pipe.
func (o *opener) password(ctx context.Context) (string, error) {
	all, err := o.passwords(ctx)
	if err != nil {
		return "", err
	}
	return all[0], nil
}

// passwords returns the password, followed by the other readings of a password file that are worth a try.
func (o *opener) passwords(ctx context.Context) ([]string, error) {
	file, command := o.passwordFile, o.passwordCommand
	if o.noPassword {
		if file+command+o.console.Env("RESTIC_PASSWORD")+o.console.Env("RESTIC_PASSWORD_FILE")+o.console.Env("RESTIC_PASSWORD_COMMAND") != "" {
			return nil, term.Usagef("--insecure-no-password and a password exclude each other")
		}
		return []string{""}, nil
	}
	if file != "" && command != "" {
		return nil, term.Usagef("--password-file and --password-command exclude each other")
	}
	if file == "" && command == "" {
		if p := o.console.Env("RESTIC_PASSWORD"); p != "" {
			return []string{p}, nil
		}
		file, command = o.console.Env("RESTIC_PASSWORD_FILE"), o.console.Env("RESTIC_PASSWORD_COMMAND")
	}
	switch {
	case file != "":
		return readPasswords(file)
	case command != "":
		words, err := splitWords(command)
		if err != nil || len(words) == 0 {
			return nil, term.Usagef("password command %q: %v", command, err)
		}
		cmd := exec.CommandContext(ctx, words[0], words[1:]...)
		cmd.Stdin, cmd.Stderr = o.console.In, o.console.Err
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("password command %q: %w", words[0], err)
		}
		return []string{strings.TrimSpace(string(out))}, nil
	}
	if o.piped == "" && !o.dataOnStdin && o.console.In != nil && !o.console.Typed() {
		o.piped, _ = o.console.Secret("password") // without one, the error below says more
	}
	if o.piped != "" {
		return []string{o.piped}, nil
	}
	return nil, term.Usagef("no password: give --password-file FILE or --password-command COMMAND, or set RESTIC_PASSWORD")
}

// readPassword reads a password file: decoded, and without white space around it, as stock restic does.
func readPassword(file string) (string, error) {
	all, err := readPasswords(file)
	if err != nil {
		return "", err
	}
	return all[0], nil
}

// readPasswords returns what [readPassword] does, and then what else the file may mean: the text of a file in GBK, or the
// undecoded bytes of one in UTF-16, with which earlier releases made keys.
func readPasswords(file string) ([]string, error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("password file: %w", err)
	}
	b, err := decodeText(raw)
	if err != nil {
		b = raw // random bytes may begin like UTF-16
	}
	all := []string{strings.TrimSpace(string(b))}
	if all[0] == "" {
		return nil, term.Usagef("password file %s is empty", file)
	}
	if text, ok := fromGBK(all[0]); ok {
		all = append(all, text)
	}
	if !bytes.HasSuffix(raw, b) {
		all = append(all, strings.TrimSpace(string(raw)))
	}
	return all, nil
}

// readText reads a small text file without white space around it.
func readText(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err == nil {
		b, err = decodeLines(b)
	}
	return strings.TrimSpace(string(b)), err
}

// readMasterKey reads a master key as "cat masterkey" prints it.
func readMasterKey(file string) (repository.MasterKey, error) {
	text, err := readText(file)
	if err != nil {
		return repository.MasterKey{}, fmt.Errorf("master key file: %w", err)
	}
	key, err := repository.ParseMasterKey([]byte(text))
	if err != nil {
		return repository.MasterKey{}, fmt.Errorf("master key file %s: %w", file, err)
	}
	return key, nil
}

// splitWords cuts a command line at blanks outside quotes. A backslash takes the next character as it is, but not within
// single quotes.
func splitWords(s string) ([]string, error) {
	var words []string
	var word strings.Builder
	var quote rune
	in, escaped := false, false
	for _, c := range s {
		switch {
		case escaped:
			word.WriteRune(c)
			escaped = false
		case c == '\\' && quote != '\'':
			in, escaped = true, true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '\'' || c == '"':
			in, quote = true, c
		case c == ' ' || c == '\t' || c == '\n':
			if in {
				words = append(words, word.String())
				word.Reset()
				in = false
			}
		default:
			in = true
			word.WriteRune(c)
		}
	}
	if quote != 0 || escaped {
		return nil, fmt.Errorf("a quote or a backslash is left open")
	}
	if in {
		words = append(words, word.String())
	}
	return words, nil
}
