//go:build cgo && linux

package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	ort "github.com/yalue/onnxruntime_go"

	"dengbei/cmd/dengbei-ocr/internal/fuse"
	"dengbei/cmd/dengbei-ocr/internal/ppocr"
)

// pinnedFile is checked at each start, since a damaged model may find no text, and no secrecy mark, without an error.
type pinnedFile struct{ name, sha256 string }

var (
	detectionFile   = pinnedFile{"ch_PP-OCRv4_det_infer.onnx", "30a86f5731181461d08021402766601e4302a9b9b9666be8aff402696339cdff"}
	recognitionFile = pinnedFile{"ch_PP-OCRv4_rec_infer.onnx", "06b3e6af6c59a1ba5d53790ed8c2e4b2de389870b6cf5a97f349f3412cb269c0"}
	alphabetFile    = pinnedFile{"ppocr_keys_v1.txt", "28b2362ad4ab2dc38769aa72feb535e3a9ddb3fd2a7585a05920e6393b1dc7f7"}
)

const detectionOutput, recognitionOutput = "sigmoid_0.tmp_0", "softmax_11.tmp_0"

func (f pinnedFile) read(dir string) ([]byte, error) {
	path := filepath.Join(dir, f.name)
	content, err := os.ReadFile(path)
	if sum := sha256.Sum256(content); err == nil && hex.EncodeToString(sum[:]) != f.sha256 {
		err = fmt.Errorf("%s 已损坏，请重新安装 / it is damaged; install it again", path)
	}
	return content, err
}

func loadReader(dir string) (*ppocr.Reader, error) {
	// Its makers' build of the runtime reports to them unless this is set before it is loaded.
	if err := os.Setenv("ORT_DISABLE_TELEMETRY", "1"); err != nil {
		return nil, err
	}
	ort.SetSharedLibraryPath(filepath.Join(dir, "libonnxruntime.so.1"))
	if err := ort.InitializeEnvironment(ort.WithLogLevelFatal()); err != nil {
		return nil, err
	}

	detector, errDetector := loadModel(dir, detectionFile, detectionOutput)
	recogniser, errRecogniser := loadModel(dir, recognitionFile, recognitionOutput)
	alphabet, errAlphabet := alphabetFile.read(dir)
	if err := errors.Join(errDetector, errRecogniser, errAlphabet); err != nil {
		return nil, err
	}
	return ppocr.NewReader(detector, recogniser, strings.Split(string(alphabet), "\n")), nil
}

func loadModel(dir string, f pinnedFile, output string) (ppocr.Model, error) {
	content, err := f.read(dir)
	if err != nil {
		return nil, err
	}
	if content, err = fuse.Model(content); err != nil {
		return nil, err
	}
	return newModel(content, output)
}

// newModel returns a model that runs on one thread. The node has a worker for each processor, which wastes less time than shared pages do.
func newModel(content []byte, output string) (ppocr.Model, error) {
	options, err := ort.NewSessionOptions()
	if err != nil {
		return nil, err
	}
	defer options.Destroy()
	// A memory pattern is kept for each shape of input, and hardly two lines have the same width.
	if err := errors.Join(options.SetIntraOpNumThreads(1), options.SetMemPattern(false)); err != nil {
		return nil, err
	}

	session, err := ort.NewDynamicAdvancedSessionWithONNXData(content, []string{"x"}, []string{output}, options)
	if err != nil {
		return nil, err
	}
	return func(planes []float32, width, height int) ([]float32, error) {
		return infer(session, planes, width, height)
	}, nil
}

func infer(session *ort.DynamicAdvancedSession, planes []float32, width, height int) ([]float32, error) {
	input, err := ort.NewTensor(ort.NewShape(1, 3, int64(height), int64(width)), planes)
	if err != nil {
		return nil, err
	}
	defer input.Destroy()

	outputs := []ort.Value{nil}
	if err := session.Run([]ort.Value{input}, outputs); err != nil {
		return nil, err
	}
	defer outputs[0].Destroy()
	return outputs[0].(*ort.Tensor[float32]).GetData(), nil // the binding has copied it to Go's memory
}
