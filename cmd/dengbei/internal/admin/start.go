package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
)

func startCommand(a *cli.App) *cobra.Command {
	var o node.StartOptions
	var newToken bool
	cmd := &cobra.Command{
		Use:   "start [--dir DIR] [--listen HOST:PORT]",
		Short: "set up a centre in the browser, and run it",
		Long: `Run the centre in DIR until SIGINT or SIGTERM. In an empty directory, first print the address of the set-up pages, which start a network,
join one with an invitation, or recover a lost centre. They write DIR/node.yaml, which other commands take as --config.

The address has a token that admits one browser, once, within an hour. The pages always use TLS, with a self-signed certificate: compare
its fingerprint when the browser warns. An interrupted set-up continues with the next start, which prints a new token.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if newToken {
				access, err := node.NewSetupToken(o.Dir)
				if err != nil {
					return err
				}
				return printSetupAccess(a, access)
			}
			if _, _, err := net.SplitHostPort(o.Listen); o.Listen != "" && err != nil {
				return term.Usagef("--listen %q: want HOST:PORT, such as 0.0.0.0:7443", o.Listen)
			}
			return start(cmd.Context(), a, o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Dir, "dir", ".", "the centre's `DIR`")
	f.StringVar(&o.Listen, "listen", "", "`HOST:PORT` for browsers (default: as configured; 127.0.0.1:7443 for the set-up)")
	f.StringVar(&o.Config, "config", "", "configuration `FILE` to run instead, if it names a centre")
	f.BoolVar(&newToken, "new-token", false, "print a new address for the unfinished set-up in DIR, shut out the browser that is in, and exit")
	return cmd
}

func start(ctx context.Context, a *cli.App, o node.StartOptions) error {
	var printed error
	centre, err := node.Prepare(ctx, o, slog.New(slog.NewJSONHandler(a.Err, nil)), func(access node.SetupAccess) { printed = printSetupAccess(a, access) })
	if err != nil && errors.Is(err, ctx.Err()) {
		return nil // told to stop, and stopped
	}
	if err != nil {
		return err
	}
	err = runNode(ctx, a, centre.Config, centre.Run)
	return errors.Join(err, printed)
}

func printSetupAccess(a *cli.App, access node.SetupAccess) error {
	v := struct {
		URL         string `json:"setup_url"`
		Expires     string `json:"expires_at"`
		Fingerprint string `json:"certificate_sha256"`
	}{access.URL, term.Instant(access.Until.UnixMilli()), access.Fingerprint}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "请在浏览器中打开以下地址，完成设置。Open this address in a browser to set up the centre:\n\n  %s\n\n", v.URL)
		fmt.Fprintln(w, "一小时内有效，只能使用一次。It works once, within an hour. 重新获取 For another: dengbei start --new-token --dir DIR")
		fmt.Fprintf(w, "浏览器提示连接不安全时，请核对 SHA-256 指纹。When the browser warns, compare the SHA-256 fingerprint:\n  %s\n", v.Fingerprint)
	})
}
