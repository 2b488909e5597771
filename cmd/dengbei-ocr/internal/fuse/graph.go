package fuse

import (
	"encoding/binary"
	"math"
	"slices"

	onnx "github.com/gomlx/compute-onnx/support/protos"
)

// graph is a model's graph with its values by name. Its methods take a nil node for one that matches nothing.
type graph struct {
	*onnx.GraphProto
	constants map[string]*onnx.TensorProto
	writers   map[string]*onnx.NodeProto
	readers   map[string][]*onnx.NodeProto
}

func newGraph(p *onnx.GraphProto) *graph {
	g := &graph{p, map[string]*onnx.TensorProto{}, map[string]*onnx.NodeProto{}, map[string][]*onnx.NodeProto{}}
	for _, node := range p.GetNode() {
		g.writers[node.Output[0]] = node
		for _, input := range node.Input {
			g.readers[input] = append(g.readers[input], node)
		}
		if node.OpType == "Constant" {
			g.constants[node.Output[0]] = node.Attribute[0].T
		}
	}
	return g
}

// soleReader returns the node that takes the result of another, or nil unless there is exactly one.
func (g *graph) soleReader(node *onnx.NodeProto) *onnx.NodeProto {
	if node == nil || len(g.readers[node.Output[0]]) != 1 {
		return nil
	}
	return g.readers[node.Output[0]][0]
}

// withScalar returns the operands of a binary operator, if one of them is a single number.
func (g *graph) withScalar(node *onnx.NodeProto, operator string) (other string, scalar float32, found bool) {
	if node.GetOpType() != operator {
		return "", 0, false
	}
	for i, input := range node.Input {
		if values := g.floats(input); len(values) == 1 {
			return node.Input[1-i], values[0], true
		}
	}
	return "", 0, false
}

// floats returns the numbers of a constant, which the caller may change, or nil for any other value.
func (g *graph) floats(name string) []float32 {
	t := g.constants[name]
	if t.GetDataType() != int32(onnx.TensorProto_FLOAT) {
		return nil
	}

	for number := range slices.Chunk(t.RawData, 4) {
		t.FloatData = append(t.FloatData, math.Float32frombits(binary.LittleEndian.Uint32(number)))
	}
	t.RawData = nil
	return t.FloatData
}

// addConstant adds a tensor that has one value for each index of its first dimension, and returns its name.
func (g *graph) addConstant(name string, value float32, dims ...int64) string {
	values := slices.Repeat([]float32{value}, int(dims[0]))
	g.Initializer = append(g.Initializer, &onnx.TensorProto{Name: name, DataType: int32(onnx.TensorProto_FLOAT), Dims: dims, FloatData: values})
	return name
}

// bypass removes a node, and gives its readers another value.
func (g *graph) bypass(node *onnx.NodeProto, value string) {
	g.readers[value] = slices.DeleteFunc(g.readers[value], func(reader *onnx.NodeProto) bool { return reader == node })
	for _, reader := range g.readers[node.Output[0]] {
		reader.Input[slices.Index(reader.Input, node.Output[0])] = value
		g.readers[value] = append(g.readers[value], reader)
	}
	node.OpType = ""
}

func (g *graph) dropRemoved() {
	g.Node = slices.DeleteFunc(g.Node, func(node *onnx.NodeProto) bool { return node.OpType == "" })
}

func isPadded(conv *onnx.NodeProto) bool {
	return slices.ContainsFunc(conv.Attribute, func(a *onnx.AttributeProto) bool { return a.Name == "pads" && slices.Max(a.Ints) > 0 })
}
