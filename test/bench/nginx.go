package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// nginxConfig serves files as fast as Debian's nginx can, with the cipher that Go chooses.
const nginxConfig = `daemon off;
user %[3]s;
pid %[1]s/pid;
worker_processes %[4]d;
worker_rlimit_nofile 20000;
events { worker_connections 10000; }
http {
  access_log off;
  sendfile on;
  client_body_temp_path %[1]s/tmp; proxy_temp_path %[1]s/tmp; fastcgi_temp_path %[1]s/tmp;
  uwsgi_temp_path %[1]s/tmp; scgi_temp_path %[1]s/tmp;
  server {
    listen %[2]s ssl http2 backlog=4096 reuseport;
    ssl_certificate %[1]s/cert.pem;
    ssl_certificate_key %[1]s/key.pem;
    ssl_protocols TLSv1.3;
    ssl_prefer_server_ciphers on;
    ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
    root %[1]s/files;
    location = /v2/ { return 200; }
  }
}
`

// startNginx starts a web server that has the image as files.
func (b *crowdBench) startNginx(ctx context.Context, dir string) (*site, error) {
	kind := Kind{
		Name: "nginx", Program: "/usr/sbin/nginx", ready: []string{"/v2/"},
		password: func(string) (string, error) { return "", nil },
		arguments: func(dir, addr string, _ bool) ([]string, error) {
			me, err := user.Current()
			if err != nil {
				return nil, err
			}
			err = writeCertificate(dir)
			for _, f := range b.image {
				path := filepath.Join(dir, "files", "v2", cacheImage, f.path)
				err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, f.content, 0o644))
			}
			path := filepath.Join(dir, "nginx.conf")
			config := fmt.Appendf(nil, nginxConfig, dir, addr, me.Username, runtime.NumCPU())
			return []string{"-e", "stderr", "-c", path}, errors.Join(err, os.WriteFile(path, config, 0o644))
		},
	}
	s, err := start(ctx, kind, dir, clientOptions{TLS: true})
	if err != nil {
		return nil, err
	}
	at := siteOf(s)
	at.close = s.stop // a kill would leave the workers
	err = until(ctx, func() error {
		children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", s.pid))
		at.asked = at.asked[:1]
		for field := range strings.FieldsSeq(string(children)) {
			pid, _ := strconv.Atoi(field) // the kernel writes numbers
			at.asked = append(at.asked, pid)
		}
		if len(at.asked) <= runtime.NumCPU() {
			return errors.Join(err, errors.New("nginx has not started all workers"))
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return at, nil
}
