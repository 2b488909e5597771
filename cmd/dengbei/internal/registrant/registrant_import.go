package registrant

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/rpc"
)

func registrantImportCommand(a *cli.App) *cobra.Command {
	var dry bool
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "import FILE", Short: "enter the units that an XLSX or CSV file lists", Args: cobra.ExactArgs(1),
		Long: fmt.Sprintf(`Enter units into the register, without credentials. None that is there is changed: mend the rows that were refused, and give the file again.
The headings, in either language, of which the first two are required:
%q`, sheet.UnitColumns()),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		f, err := os.Open(args[0])
		if err != nil {
			return err
		}
		defer f.Close()
		content, err := io.ReadAll(io.LimitReader(f, sheet.MaxUnitsBytes+1))
		if err != nil {
			return err
		}
		all, err := sheet.ImportUnits(ctx, c.Registrants, c.Subject.Code, filepath.Base(args[0]), content, dry)
		if errors.Is(err, rpc.ErrInvalid) {
			return term.Falsef("%v", err)
		}
		if err == nil && slices.ContainsFunc(all, func(x sheet.Imported) bool { return x.Why != "" }) {
			err = term.Falsef("some rows were refused: mend them, and give the file again")
		}
		return errors.Join(err, a.Print(map[string]any{"rows": term.OrEmpty(all)}, func(w io.Writer) {
			for _, x := range all {
				fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", x.Row, x.Outcome, term.Safe(x.ID), term.Safe(x.Name), term.Safe(x.Why))
			}
		}))
	})
	cmd.Flags().BoolVar(&dry, "dry-run", false, "enter and check nothing; say how the rows are read, and which are new")
	return cmd
}
