package main

import (
	"fmt"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// exportMark begins the merged names that importers can use: go/types takes a name for exported by its first letter.
const exportMark = "X·"

// merger copies declarations of a module into one package, in which "node.Config" is one name.
type merger struct {
	module string
	all    []*types.Package // that are compared
	into   *types.Package
	named  map[*types.Named]*types.Named
	params map[*types.TypeParam]*types.TypeParam
	todo   []*types.Named // copied without underlying type and methods so far
}

// merge returns a package with the exported names of some packages, and every type of the module that they expose.
func merge(module string, all []*types.Package) *types.Package {
	m := &merger{module: module, all: all, into: types.NewPackage(module, "merged"), named: map[*types.Named]*types.Named{}, params: map[*types.TypeParam]*types.TypeParam{}}
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); m.public(o) {
				m.into.Scope().Insert(m.object(o))
			}
		}
	}
	for i := 0; i < len(m.todo); i++ { // complete appends
		m.complete(m.todo[i])
	}
	return m.into
}

func (m *merger) public(o types.Object) bool {
	return o.Exported() && slices.ContainsFunc(m.all, func(p *types.Package) bool { return p.Path() == o.Pkg().Path() })
}

func (m *merger) owns(p *types.Package) bool {
	return p != nil && strings.HasPrefix(p.Path()+"/", m.module+"/")
}

// owner returns the package of a copied field or method.
func (m *merger) owner(o types.Object) *types.Package {
	if m.owns(o.Pkg()) {
		return m.into
	}
	return o.Pkg()
}

func (m *merger) name(o types.Object) string {
	name := strings.TrimPrefix(o.Pkg().Path(), m.module+"/") + "." + o.Name()
	if m.public(o) {
		return exportMark + name
	}
	return name
}

func (m *merger) object(o types.Object) types.Object {
	t := m.copy(o.Type())
	switch o := o.(type) {
	case *types.Const:
		return types.NewConst(token.NoPos, m.into, m.name(o), t, o.Val())
	case *types.Func:
		return types.NewFunc(token.NoPos, m.into, m.name(o), t.(*types.Signature))
	case *types.TypeName:
		if !o.IsAlias() {
			return t.(*types.Named).Obj()
		}
		if n, ok := types.Unalias(o.Type()).(*types.Named); ok && passesParams(o.Type().(*types.Alias), n) {
			t = m.copy(n.Origin())
		}
		return types.NewTypeName(token.NoPos, m.into, m.name(o), t)
	}
	return types.NewVar(token.NoPos, m.into, m.name(o), t)
}

// passesParams reports whether an alias has the form A[T, U] = N[T, U], and so stands for the generic type itself.
func passesParams(a *types.Alias, n *types.Named) bool {
	return slices.EqualFunc(slices.Collect(a.TypeParams().TypeParams()), slices.Collect(n.TypeArgs().Types()),
		func(p *types.TypeParam, arg types.Type) bool { return arg == p })
}

func (m *merger) copy(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return t
	case *types.Pointer:
		return types.NewPointer(m.copy(t.Elem()))
	case *types.Slice:
		return types.NewSlice(m.copy(t.Elem()))
	case *types.Array:
		return types.NewArray(m.copy(t.Elem()), t.Len())
	case *types.Map:
		return types.NewMap(m.copy(t.Key()), m.copy(t.Elem()))
	case *types.Chan:
		return types.NewChan(t.Dir(), m.copy(t.Elem()))
	case *types.Signature:
		return m.signature(t, nil, nil)
	case *types.Struct:
		fields, tags := make([]*types.Var, t.NumFields()), make([]string, t.NumFields())
		for i := range fields {
			f := t.Field(i)
			fields[i], tags[i] = types.NewField(token.NoPos, m.owner(f), f.Name(), m.copy(f.Type()), f.Embedded()), t.Tag(i)
		}
		return types.NewStruct(fields, tags)
	case *types.Interface:
		var methods []*types.Func
		for f := range t.ExplicitMethods() {
			methods = append(methods, types.NewFunc(token.NoPos, m.owner(f), f.Name(), m.signature(f.Signature(), nil, nil)))
		}
		var embedded []types.Type
		for e := range t.EmbeddedTypes() {
			embedded = append(embedded, m.copy(e))
		}
		return types.NewInterfaceType(methods, embedded)
	case *types.Union:
		var terms []*types.Term
		for term := range t.Terms() {
			terms = append(terms, types.NewTerm(term.Tilde(), m.copy(term.Type())))
		}
		return types.NewUnion(terms)
	case *types.TypeParam:
		if m.params[t] == nil {
			m.params[t] = types.NewTypeParam(types.NewTypeName(token.NoPos, m.into, t.Obj().Name(), nil), nil)
			m.params[t].SetConstraint(m.copy(t.Constraint()))
		}
		return m.params[t]
	case *types.Named:
		return m.copyNamed(t)
	}
	panic(fmt.Sprintf("apicheck: unknown kind of type %T", t))
}

func (m *merger) copyNamed(t *types.Named) types.Type {
	if t.TypeArgs().Len() > 0 {
		var args []types.Type
		for a := range t.TypeArgs().Types() {
			args = append(args, m.copy(a))
		}
		instance, _ := types.Instantiate(nil, m.copyNamed(t.Origin()), args, false) // fails only when it validates
		return instance
	}
	if !m.owns(t.Obj().Pkg()) {
		return t
	}
	if m.named[t] == nil {
		m.named[t] = types.NewNamed(types.NewTypeName(token.NoPos, m.into, m.name(t.Obj()), nil), nil, nil)
		m.named[t].SetTypeParams(m.typeParams(t.TypeParams()))
		m.todo = append(m.todo, t)
	}
	return m.named[t]
}

func (m *merger) complete(t *types.Named) {
	n := m.named[t]
	n.SetUnderlying(m.copy(t.Underlying()))
	for f := range t.Methods() {
		s := f.Signature()
		params := m.typeParams(s.RecvTypeParams())
		n.AddMethod(types.NewFunc(token.NoPos, m.into, f.Name(), m.signature(s, types.NewParam(token.NoPos, m.into, "", m.copy(s.Recv().Type())), params)))
	}
}

func (m *merger) signature(s *types.Signature, recv *types.Var, recvParams []*types.TypeParam) *types.Signature {
	return types.NewSignatureType(recv, recvParams, m.typeParams(s.TypeParams()), m.tuple(s.Params()), m.tuple(s.Results()), s.Variadic())
}

func (m *merger) typeParams(list *types.TypeParamList) (params []*types.TypeParam) {
	for p := range list.TypeParams() {
		params = append(params, m.copy(p).(*types.TypeParam))
	}
	return params
}

func (m *merger) tuple(t *types.Tuple) *types.Tuple {
	var vars []*types.Var
	for v := range t.Variables() {
		vars = append(vars, types.NewParam(token.NoPos, m.into, "", m.copy(v.Type())))
	}
	return types.NewTuple(vars...)
}
