package admin

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
)

// exitRefused ends the start of a directory that is marked, or has a newer format. It is EX_CONFIG of sysexits.h, after which the systemd
// unit does not restart.
const exitRefused = 78

// What to do after each step of a move.
const (
	afterMarked = `已标记，此目录不能再启动。请把它连同配置文件和存储卷复制到新机器，在那里运行 dengbei node move --finish。
Marked: this directory no longer starts. Copy it, the configuration and any volumes to the new machine, and run dengbei node move --finish there.`
	afterFinished = `迁移完成，请在本机启动节点。核对无误后，清除旧磁盘和所用的介质。
The move is finished: start the node here. When all is well, wipe the old disk and any medium that you used.`
	afterCancelled = `迁移已取消。请删除复制出去的所有目录，再在本机启动节点。
The move is cancelled. Erase every copy, and start the node here.`
)

func nodeMoveCommand(a *cli.App) *cobra.Command {
	var file string
	var finish, cancel, yes bool
	cmd := &cobra.Command{
		Use:   "move --config FILE [--finish | --cancel --yes]",
		Short: "move the node to another machine, so that the old one cannot start",
		Long: `Mark the data directory of a stopped node, before you copy its files to another machine. There, run this command with --finish.
A marked directory refuses to start, with exit status 78. For a folder of "dengbei start", FILE is its node.yaml.

If the copy fails, copy again, or use --cancel in the old directory. Never cancel once a copy has run: the old directory lacks what
the copy has signed.`,
		RunE: func(*cobra.Command, []string) error {
			step, state, advice := node.BeginMove, "marked", afterMarked
			switch {
			case finish && cancel:
				return term.Usagef("give --finish on the new machine or --cancel on the old one, not both")
			case cancel && !yes:
				return term.Usagef("cancel only if no copy of this directory has ever been started, and confirm that with --yes")
			case cancel:
				step, state, advice = node.CancelMove, "cancelled", afterCancelled
			case finish:
				step, state, advice = node.FinishMove, "finished", afterFinished
			}

			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			if err := step(c); err != nil {
				return err
			}

			v := struct {
				DataDir string `json:"data_dir"`
				State   string `json:"state"`
			}{c.DataDir, state}
			return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%s\n%s\n", term.Safe(v.DataDir), advice) })
		},
	}

	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `FILE` (required)")
	f.BoolVar(&finish, "finish", false, "on the new machine: let the copy start")
	f.BoolVar(&cancel, "cancel", false, "on the old machine: let the old directory start again")
	f.BoolVar(&yes, "yes", false, "with --cancel: no copy has ever been started")
	return cmd
}
