package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/appliance/outbound"
)

// statusOf returns the HTTP status of the answer in err, or 0 if there is none.
func statusOf(err error) int {
	var answer *smithyhttp.ResponseError
	if errors.As(err, &answer) && answer.Response != nil && answer.Response.Response != nil {
		return answer.Response.StatusCode
	}
	return 0
}

// codeOf returns the error code of the answer in err, such as NoSuchKey, or "" if there is none.
func codeOf(err error) string {
	if answer, ok := errors.AsType[smithy.APIError](err); ok {
		return answer.ErrorCode()
	}
	return ""
}

// notFound converts err to distribution's error if it means that there is no such object.
func notFound(path string, err error) error {
	if codeOf(err) == "NoSuchKey" {
		return driver.PathNotFoundError{Path: path}
	}
	return err
}

// status implements [backend.Client.Status].
func status(err error) (code int, text string) {
	var (
		login  credentialsError
		answer smithy.APIError
		send   *url.Error
	)
	switch code = statusOf(err); {
	case errors.As(err, &login):
		return loginStatus(login.cause)
	case errors.As(err, &answer) && code != 0:
		text = fmt.Sprintf("%s (%d): %s", answer.ErrorCode(), code, cmp.Or(answer.ErrorMessage(), http.StatusText(code)))
		if answer.ErrorCode() == "RequestTimeout" { // S3 sends it with 400, but another attempt may help
			code = http.StatusRequestTimeout
		}
		return code, text + regionAdvice(err)
	case code >= http.StatusMultipleChoices: // for example a page of a proxy
		return code, fmt.Sprintf("%s (%d)", http.StatusText(code), code) + regionAdvice(err)
	case errors.As(err, &send):
		if target, err := url.Parse(send.URL); err == nil {
			return 0, outbound.ExplainProxy(target, send).Error()
		}
		return 0, send.Error()
	}
	return 0, err.Error()
}

// regionAdvice names the region of the bucket if a request went to another one. Otherwise it returns "".
func regionAdvice(err error) string {
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || statusOf(err) > http.StatusBadRequest { // a denial in the right region also has the header
		return ""
	}
	region := response.Response.Header.Get("X-Amz-Bucket-Region")
	if region == "" {
		return ""
	}
	return fmt.Sprintf("; the bucket is in the region %.64s, so storage-region must have that value", region)
}

// loginStatus is status for a failure to get credentials.
func loginStatus(err error) (code int, text string) {
	var (
		operation *smithy.OperationError
		program   *processcreds.ProviderError
	)
	switch {
	case errors.As(err, &program):
		text, _, _ = strings.Cut(program.Err.Error(), " output: ") // the output may have the secret
		return http.StatusUnauthorized, "run credential_process: " + text
	case !errors.As(err, &operation):
		return http.StatusUnauthorized, "get credentials: " + err.Error()
	case operation.ServiceID == machineService: // the last place where the SDK looks
		return http.StatusUnauthorized, "no credentials: set storage-key-id and storage-key, or give the machine a role"
	}
	code, text = status(operation.Err)
	if operation.ServiceID == sts.ServiceID {
		return code, "assume the role: " + text
	}
	return code, "get credentials: " + text
}
