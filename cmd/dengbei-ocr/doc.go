// Command dengbei-ocr reads Chinese pages with the PP-OCRv4 models and ONNX Runtime, which lie in its own directory. It needs cgo, and
// imports nothing of the node. A render worker starts it, and gives it pages as docs/formats/ocr.md describes.
//
//	dengbei-ocr            reads pages from its standard input until that is closed
//	dengbei-ocr --check    loads the models, and says what is wrong with them
package main
