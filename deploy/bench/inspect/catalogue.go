package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/xuri/excelize/v2"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
)

// maxCatalogueRatio is how many times as long ten times the rows may take.
const maxCatalogueRatio = 12

// measureCatalogues inspects two folders with a catalogue in XLSX and a small file for each row, one with a tenth of the rows of the other. over
// says which limits were passed; a quick run is too short to judge the ratio.
func measureCatalogues(ctx context.Context, r *report.Report, program, dir string, rows int, quick bool) (over, err error) {
	var seconds, cpu [2]float64
	for i, n := range []int{rows / 10, rows} {
		folder, name := filepath.Join(dir, fmt.Sprint("catalogue-", n)), fmt.Sprintf("catalogue of %d rows", n)
		if err := makeCatalogue(ctx, folder, n); err != nil {
			return nil, fmt.Errorf("make the %s: %w", name, err)
		}
		cmd := exec.CommandContext(ctx, program, "inspect", folder, "--form", "table", "--json")
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cost, err := process.Measure(cmd)
		if err != nil {
			return nil, fmt.Errorf("inspect the %s: %w", name, err)
		}
		seconds[i], cpu[i] = cost.Wall.Seconds(), cost.CPU.Seconds()
		peak := float64(cost.PeakBytes) / 1e6
		r.Add(report.Row{Name: name + ": time", Ours: seconds[i], Unit: "s"})
		r.Add(report.Row{Name: name + ": processor time", Ours: cpu[i], Unit: "s"})
		r.Add(report.Row{Name: name + ": peak memory", Ours: peak, Unit: "MB"})
		if peak > limitMB {
			over = errors.Join(over, fmt.Errorf("%s: %.0f MB of memory, more than %d", name, peak, limitMB))
		}
	}
	ratio := seconds[1] / seconds[0]
	r.Add(report.Row{Name: "ten times the rows: time", Ours: ratio, Unit: "times"})
	r.Add(report.Row{Name: "ten times the rows: processor time", Ours: cpu[1] / cpu[0], Unit: "times"})
	if ratio > maxCatalogueRatio && !quick {
		over = errors.Join(over, fmt.Errorf("ten times the rows take %.1f times as long, more than %d", ratio, maxCatalogueRatio))
	}
	return over, nil
}

func makeCatalogue(ctx context.Context, folder string, rows int) (err error) {
	book := excelize.NewFile()
	defer func() { err = errors.Join(err, book.Close()) }()
	sheet, err := book.NewStreamWriter("Sheet1")
	if err != nil {
		return err
	}
	if err := sheet.SetRow("A1", []any{"序号", "档号", "文号", "责任者", "题名", "日期", "保管期限", "密级", "页数"}); err != nil {
		return err
	}
	for n := 1; n <= rows; n++ {
		code, box := fmt.Sprintf("Z109-WS·2024·Y-%06d", n), filepath.Join(folder, fmt.Sprintf("%03d", n/1000))
		row := []any{n, code, fmt.Sprintf("示办〔2024〕%d号", n), "示例局办公室", fmt.Sprintf("关于第%d项工作的通知", n), "2024.3.5", "永久", "公开", 2}
		err := errors.Join(ctx.Err(), sheet.SetRow(fmt.Sprint("A", n+1), row), os.MkdirAll(box, 0o700))
		if err := errors.Join(err, os.WriteFile(filepath.Join(box, code+".txt"), fmt.Appendf(nil, "第%d项工作\n", n), 0o600)); err != nil {
			return err
		}
	}
	if err := sheet.Flush(); err != nil {
		return err
	}
	return book.SaveAs(filepath.Join(folder, "归档文件目录.xlsx"))
}
