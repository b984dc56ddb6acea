package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/admission/plugin/namespace/lifecycle"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	"k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/server"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/util/compatibility"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
)

// reviewed is how long the kube-apiserver's word on who may what counts: a test that takes
// a right away does not want to wait.
const reviewed = time.Second

// An api is what its resources need in common.
type api struct {
	options
	backend
	scheme  *runtime.Scheme
	codecs  serializer.CodecFactory
	cluster kubernetes.Interface
	faults  *faults
	limits  limits
}

// run serves until ctx ends.
func run(ctx context.Context, o options) error {
	scheme, err := newScheme()
	if err != nil {
		return err
	}
	to, err := clientcmd.BuildConfigFromFlags("", o.kubeconfig)
	if err != nil {
		return err
	}
	cluster, err := kubernetes.NewForConfig(to)
	if err != nil {
		return err
	}
	a := &api{
		options: o, scheme: scheme, codecs: serializer.NewCodecFactory(scheme), cluster: cluster,
		faults: &faults{expired: make(chan struct{})},
	}
	a.backend = backend{*storagebackend.NewDefaultConfig("/openshift.io", a.codecs.LegacyCodec(imagev1.GroupVersion))}
	a.Transport.ServerList = []string{o.etcd}
	a.CompactionInterval = 0 // the kube-apiserver does it
	config, err := a.configure()
	if err != nil {
		return err
	}
	core := config.SharedInformerFactory.Core().V1()
	a.limits = limits{core.LimitRanges().Lister(), core.ResourceQuotas().Lister()}
	s, err := config.Complete().New("images", server.NewEmptyDelegate())
	if err != nil {
		return err
	}
	group := server.NewDefaultAPIGroupInfo(imagev1.GroupName, scheme, metav1.ParameterCodec, a.codecs)
	if group.VersionedResourcesStorageMap[imagev1.GroupVersion.Version], err = a.resources(); err != nil {
		return err
	}
	if err := s.InstallAPIGroup(&group); err != nil {
		return err
	}
	if o.control != "" {
		listener, err := net.Listen("tcp", o.control)
		if err != nil {
			return err
		}
		go func() { // ends with the program
			klog.Error(http.Serve(listener, a.faults.control())) //nolint:gosec // tests on this machine
		}()
	}
	return s.PrepareRun().RunWithContext(ctx)
}

// configure lets the kube-apiserver in as a proxy for everybody, and asks it what they may.
func (a *api) configure() (*server.RecommendedConfig, error) {
	config := server.NewRecommendedConfig(a.codecs)
	config.EffectiveVersion = compatibility.DefaultBuildEffectiveVersion()
	config.OpenAPIV3Config = server.DefaultOpenAPIV3Config(definitions(a.scheme), openapi.NewDefinitionNamer(a.scheme))
	config.SkipOpenAPIInstallation = true // it would tell nothing
	config.BuildHandlerChainFunc = func(next http.Handler, c *server.Config) http.Handler {
		return a.faults.wrap(server.DefaultBuildHandlerChain(next, c), c.RequestInfoResolver, c.Serializer)
	}

	host, port, err := net.SplitHostPort(a.listen)
	if err != nil {
		return nil, err
	}
	serving := genericoptions.NewSecureServingOptions()
	serving.BindAddress = net.ParseIP(host)
	if serving.BindPort, err = strconv.Atoi(port); err != nil {
		return nil, fmt.Errorf("port of %s: %w", a.listen, err)
	}
	serving.ServerCert.CertKey = genericoptions.CertKey{CertFile: a.cert, KeyFile: a.key}
	authentication := genericoptions.NewDelegatingAuthenticationOptions()
	authentication.RemoteKubeConfigFile = a.kubeconfig
	authentication.SkipInClusterLookup = true
	authentication.RequestHeader.ClientCAFile = a.proxyCA
	authentication.RequestHeader.AllowedNames = []string{a.proxyName}
	authorization := genericoptions.NewDelegatingAuthorizationOptions()
	authorization.RemoteKubeConfigFile = a.kubeconfig
	authorization.AllowCacheTTL = reviewed
	authorization.DenyCacheTTL = reviewed
	err = errors.Join(
		serving.WithLoopback().ApplyTo(&config.SecureServing, &config.LoopbackClientConfig),
		authorization.ApplyTo(&config.Authorization),
	)
	if err == nil {
		err = authentication.ApplyTo(&config.Authentication, config.SecureServing, nil)
	}
	if err != nil {
		return nil, err
	}
	if err := addNamespaces(config, a.cluster); err != nil {
		return nil, err
	}
	return config, addWebhooks(config, a.cluster)
}

// addNamespaces has nothing created in namespaces that are not there, or go.
func addNamespaces(config *server.RecommendedConfig, cluster kubernetes.Interface) error {
	config.SharedInformerFactory = informers.NewSharedInformerFactory(cluster, 0)
	admission, err := lifecycle.NewLifecycle(sets.NewString())
	if err != nil {
		return err
	}
	admission.SetExternalKubeInformerFactory(config.SharedInformerFactory)
	admission.SetExternalKubeClientSet(cluster)
	config.AdmissionControl = admission
	return admission.ValidateInitialization()
}

// resources are what is served, by path.
func (a *api) resources() (map[string]rest.Storage, error) {
	images, err := open(a.backend, imageStrategy{newStrategy(a.scheme, false)}, "images", "image",
		func() runtime.Object { return &imagev1.Image{} }, func() runtime.Object { return &imagev1.ImageList{} })
	if err != nil {
		return nil, err
	}
	var s streams
	users := streamStrategy{
		strategy: newStrategy(a.scheme, true), registry: a.registry, limits: a.limits,
		get: func(ctx context.Context, namespace, name string) (*imagev1.ImageStream, error) {
			return s.getFrom(ctx, namespace, name)
		},
	}
	s.users, err = open(a.backend, users, "imagestreams", "imagestream",
		func() runtime.Object { return &imagev1.ImageStream{} }, func() runtime.Object { return &imagev1.ImageStreamList{} })
	if err != nil {
		return nil, err
	}
	s.users.BeginCreate = func(_ context.Context, o runtime.Object, _ *metav1.CreateOptions) (registry.FinishFunc, error) {
		return func(context.Context, bool) {}, a.limits.mayCreate(o.(*imagev1.ImageStream))
	}
	wholly := *s.users
	users.wholly = true
	wholly.UpdateStrategy = users
	s.wholly = &wholly

	of := func(singular string) view {
		return view{strategy: newStrategy(a.scheme, true), streams: s, images: images, singular: singular}
	}
	return map[string]rest.Storage{
		"images":               resource{Store: images, faults: a.faults},
		"imagestreams":         resource{Store: s.users, faults: a.faults},
		"imagestreams/secrets": secretsREST{of("imagesecret"), a.cluster},
		"imagestreammappings":  mappingREST{of("imagestreammapping")},
		"imagestreamtags":      streamTagREST{of("imagestreamtag")},
	}, nil
}
