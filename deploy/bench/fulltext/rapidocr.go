package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// rapidScript reads pages with RapidOCR's defaults, on one thread, which costs it least. It prints the CPU time without its start.
const rapidScript = `import sys, time
from rapidocr import RapidOCR, OCRVersion, ModelType
models, pages = sys.argv[1], sys.argv[2:]
ocr = RapidOCR(params={
    "Det.model_path": models + "/ch_PP-OCRv4_det_infer.onnx", "Det.ocr_version": OCRVersion.PPOCRV4, "Det.model_type": ModelType.MOBILE,
    "Rec.model_path": models + "/ch_PP-OCRv4_rec_infer.onnx", "Rec.ocr_version": OCRVersion.PPOCRV4, "Rec.model_type": ModelType.MOBILE,
    "Rec.rec_keys_path": models + "/ppocr_keys_v1.txt", "Cls.model_path": models + "/ch_ppocr_mobile_v2.0_cls_infer.onnx",
    "EngineConfig.onnxruntime.intra_op_num_threads": 1, "EngineConfig.onnxruntime.inter_op_num_threads": 1, "Global.log_level": "error"})
began = time.process_time()
assert all("` + commonWord + `" in "".join(ocr(page).txts) for page in pages)
print(time.process_time() - began)`

// rapidCPU returns what the pages cost RapidOCR.
func rapidCPU(ctx context.Context, python, models string, paths []string) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, python, append([]string{"-c", rapidScript, models}, paths...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "ORT_DISABLE_TELEMETRY=1", "OMP_NUM_THREADS=1"), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("RapidOCR: %w", err)
	}
	return time.ParseDuration(strings.TrimSpace(string(out)) + "s")
}
