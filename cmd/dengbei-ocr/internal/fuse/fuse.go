// Package fuse rewrites a PP-OCR model into an equivalent one that ONNX Runtime runs about twice as fast.
//
// As the models are exported, eight element-wise operators follow each convolution: a scalar factor and offset, a hard swish in four
// steps, and another factor and offset. They take more time than the convolutions, and make the runtime change the memory layout twice
// for each layer. Here most of them move into the weights, and the rest become operators that keep the layout.
package fuse

import (
	"fmt"

	onnx "github.com/gomlx/compute-onnx/support/protos"
	"google.golang.org/protobuf/proto"
)

// Model takes and returns the content of an ONNX file. It relies on the patterns of the pinned models, and is no general optimiser.
func Model(content []byte) ([]byte, error) {
	var model onnx.ModelProto
	if err := proto.Unmarshal(content, &model); err != nil {
		return nil, fmt.Errorf("read the model: %w", err)
	}
	g := newGraph(model.GetGraph())

	channels := 0 // of the last convolution
	for _, node := range g.GetNode() {
		if node.GetOpType() == "Conv" {
			channels = int(g.constants[node.Input[1]].Dims[0])
		}
		g.fuseHardSwish(node)
		g.fuseAffine(node, channels)
	}

	g.dropRemoved()
	return proto.Marshal(&model)
}

// fuseHardSwish turns x * clip(x + 3, 0, 6) / 6, which begins at add, into x * HardSigmoid(x).
func (g *graph) fuseHardSwish(add *onnx.NodeProto) {
	x, offset, isAdd := g.withScalar(add, "Add")
	clip := g.soleReader(add)
	product := g.soleReader(clip)
	quotient := g.soleReader(product)
	_, divisor, isDiv := g.withScalar(quotient, "Div")
	if !isAdd || offset != 3 || clip.GetOpType() != "Clip" || product.GetOpType() != "Mul" || !isDiv || divisor != 6 {
		return
	}

	slope := &onnx.AttributeProto{Name: "alpha", Type: onnx.AttributeProto_FLOAT, F: 1.0 / 6}
	add.OpType, add.Input, add.Attribute = "HardSigmoid", []string{x}, []*onnx.AttributeProto{slope}
	g.bypass(clip, add.Output[0])
	g.bypass(quotient, product.Output[0])
}

// fuseAffine moves x * factor + offset, which begins at product, into a convolution before or after it, or makes one of it.
func (g *graph) fuseAffine(product *onnx.NodeProto, channels int) {
	x, factor, isMul := g.withScalar(product, "Mul")
	sum := g.soleReader(product)
	_, offset, isAdd := g.withScalar(sum, "Add")
	if !isMul || !isAdd {
		return
	}
	before, after := g.writers[x], g.soleReader(sum)
	g.bypass(sum, product.Output[0])

	switch {
	case before.GetOpType() == "Conv" && g.soleReader(before) == product:
		g.applyAfter(before, factor, offset)
		g.bypass(product, x)
	case after.GetOpType() == "Conv" && !isPadded(after): // padding is zero, and must not get the offset
		g.applyBefore(after, factor, offset)
		g.bypass(product, x)
	default:
		g.makeDepthwise(product, x, channels, factor, offset)
	}
}

// applyAfter makes a convolution give its former result times factor plus offset.
func (g *graph) applyAfter(conv *onnx.NodeProto, factor, offset float32) {
	weights, biases := g.floats(conv.Input[1]), g.floats(conv.Input[2])
	for i := range weights {
		weights[i] *= factor
	}
	for i := range biases {
		biases[i] = biases[i]*factor + offset
	}
}

// applyBefore makes a convolution work as if each input was multiplied by factor, and offset was added.
func (g *graph) applyBefore(conv *onnx.NodeProto, factor, offset float32) {
	weights, biases := g.floats(conv.Input[1]), g.floats(conv.Input[2])
	perFilter := len(weights) / len(biases)
	for i := range weights {
		biases[i/perFilter] += weights[i] * offset
		weights[i] *= factor
	}
}

// makeDepthwise turns a node into a convolution of one pixel for each channel.
func (g *graph) makeDepthwise(node *onnx.NodeProto, x string, channels int, factor, offset float32) {
	weights := g.addConstant(node.Output[0]+".weights", factor, int64(channels), 1, 1, 1)
	biases := g.addConstant(node.Output[0]+".biases", offset, int64(channels))
	groups := &onnx.AttributeProto{Name: "group", Type: onnx.AttributeProto_INT, I: int64(channels)}
	node.OpType, node.Input, node.Attribute = "Conv", []string{x, weights, biases}, []*onnx.AttributeProto{groups}
}
