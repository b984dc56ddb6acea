package apiserver_test

import "testing"

const applyPatch = "application/apply-patch+yaml"

func TestServerSideApply(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	apply := func(manager, data string, status int, has ...string) {
		t.Helper()
		w.do(exchange{
			method: "PATCH", path: maps + "/a?fieldManager=" + manager, kind: applyPatch, status: status, has: has,
			body: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: " + data + "\n",
		})
	}
	apply("git", `{x: "1", b: "1"}`, 201, `"data":{"b":"1","x":"1"}`, `"namespace":"team"`, `"manager":"git"`)
	apply("git", `{x: "2"}`, 200, `"data":{"x":"2"}`) // b is gone, because only git had it

	apply("ann", `{x: "3"}`, 409, `"reason":"Conflict"`, `conflict with \"git\"`, `"field":".data.x"`)
	apply("ann&force=true", `{x: "3"}`, 200, `"data":{"x":"3"}`)
	w.do(exchange{
		method: "PATCH", path: maps + "/a?fieldManager=bob", kind: mergePatch, status: 200, body: `{"data": {"z": "4"}}`,
		has: []string{`"manager":"bob"`},
	})
	apply("ann", `{x: "3", z: "5"}`, 409, `conflict with \"bob\"`)

	apply("", `{}`, 400, "fieldManager is missing")
	apply("ann&force=perhaps", `{}`, 400, "true or false")
	apply("ann&fieldValidation=Strict", `{}`+"\ntypo: 1", 400, `unknown field \"typo\"`)
	apply("ann", `{`, 400, "not YAML")
	w.do(exchange{method: "GET", path: maps + "/a", status: 200, has: []string{`"data":{"x":"3","z":"4"}`}})
}

func TestOpenAPI(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.do(exchange{
		method: "GET", path: "/openapi/v3", status: 200,
		has: []string{`{"paths":{"api/v1":{"serverRelativeURL":"/openapi/v3/api/v1?hash=`},
	})
	w.do(exchange{method: "GET", path: "/openapi/v3/api/v1?hash=any", status: 200, has: []string{
		`"openapi":"3.0.0"`, `"/api/v1/namespaces/{namespace}/configmaps/{name}":{"get":{`,
		`"application/strategic-merge-patch+json"`, `"name":"fieldValidation"`, `"schemas":{"ConfigMap":{"type"`,
	}})
	w.do(exchange{method: "GET", path: "/openapi/v3/apis/none/v1", status: 404})
	w.do(exchange{method: "GET", path: "/openapi/v2", status: 200, has: []string{
		`"swagger":"2.0"`, `"definitions":{"ConfigMap":{`, `"consumes":["application/apply-patch+yaml"`,
	}})
	const binary = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
	w.do(exchange{method: "GET", path: "/openapi/v2", accept: binary, status: 200, has: []string{binary, "ConfigMap"}})
}
