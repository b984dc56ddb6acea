package imageset

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// These lists have the fields that the readers of deployment tools understand, and those that change neither a chart
// nor its images. Each other field is named as not read (I15). The first line of each list has those that are read.
const (
	fluxReleaseFields = `chart chartRef values
		interval timeout suspend releaseName targetNamespace storageNamespace dependsOn maxHistory serviceAccountName
		kubeConfig persistentClient driftDetection install upgrade test rollback uninstall commonMetadata healthCheckExprs
		waitStrategy`
	fluxChartFields = `chart version sourceRef
		interval suspend reconcileStrategy ignoreMissingValuesFiles verify accessFrom`
	fluxSourceFields = `url ref
		type interval timeout suspend provider secretRef certSecretRef proxySecretRef serviceAccountName passCredentials
		insecure verify accessFrom layerSelector`
	fluxReferenceFields     = `digest semver semverFilter tag`
	fluxKustomizationFields = `sourceRef
		path interval retryInterval timeout suspend prune force wait dependsOn healthChecks healthCheckExprs targetNamespace
		serviceAccountName kubeConfig decryption commonMetadata namePrefix nameSuffix deletionPolicy`

	argoFields = `source sources sourceHydrator
		project destination syncPolicy ignoreDifferences info revisionHistoryLimit`
	argoSetFields = `template generators
		goTemplate goTemplateOptions syncPolicy strategy preservedFields ignoreApplicationDifferences applyNestedSelectors`
	argoSourceFields = `repoURL chart targetRevision helm path ref
		name directory`
	argoHelmFields = `values valuesObject parameters kubeVersion
		releaseName namespace version passCredentials ignoreMissingValueFiles skipCrds skipTests skipSchemaValidation`

	k3sFields = `chart repo version valuesContent values set
		targetNamespace createNamespace bootstrap helmVersion timeout backOffLimit failurePolicy repoCA repoCAConfigMap
		authSecret authPassCredentials dockerRegistrySecret insecureSkipTLSVerify plainHTTP podSecurityContext
		securityContext takeOwnership jobImage`

	fleetFields = `helm targets targetCustomizations
		name namespace defaultNamespace namespaceLabels namespaceAnnotations labels dependsOn diff ignore paused
		rolloutStrategy serviceAccount correctDrift keepResources deleteNamespace deleteCRDResources forceSyncGeneration
		clusterName clusterSelector clusterGroup clusterGroupSelector doNotDeploy targetRestrictions helmSecretName
		insecureSkipTLSVerify pollingInterval`
	fleetHelmFields = `repo chart version values
		releaseName force takeOwnership maxHistory timeoutSeconds waitForJobs atomic disablePreProcess disableDNS
		skipSchemaValidation disableDependencyUpdate`

	helmfileFields = `repositories releases helmfiles
		helmDefaults helmBinary commonLabels missingFileHandler lockFilePath`
	helmfileReleaseFields = `name chart version installed values set
		namespace createNamespace labels needs kubeContext wait waitForJobs timeout atomic force recreatePods cleanupOnFail
		historyMax verify keyring missingFileHandler disableValidation disableValidationOnInstall disableOpenAPIValidation
		skipDeps condition`

	zarfComponentFields = `name charts images import manifests
		description default required only group healthChecks`
	zarfChartFields = `name repoName url version gitPath
		namespace releaseName noWait schemaValidation`

	haulerChartFields = `name repoURL version
		add-images add-dependencies username password passCredentialsAll certFile keyFile caFile insecureSkipTLSVerify
		plainHTTP verify keyring`
	inflationFields = `apiVersion kind repo name version valuesInline
		metadata releaseName namespace includeCRDs skipTests skipHooks debug`
)

// unknownFields returns the fields of a mapping that have a value, and are not in the list known.
func unknownFields(mapping any, known string) (unknown []string) {
	m, _ := mapping.(map[string]any)
	names := strings.Fields(known)
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if !slices.Contains(names, key) && !isBlank(m[key]) {
			unknown = append(unknown, fmt.Sprintf("%.100s", key))
		}
	}
	return unknown
}

func isBlank(value any) bool {
	switch v := value.(type) {
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	return value == nil || value == ""
}

// addUnknown records the unknown fields of a mapping that describes the chart.
func (c *namedChart) addUnknown(mapping any, known string) {
	c.unread = append(c.unread, unknownFields(mapping, known)...)
}

// noteUnknown names the unknown fields of a mapping in the current object.
func (ic *imageCollector) noteUnknown(mapping any, known string) {
	if unknown := unknownFields(mapping, known); len(unknown) > 0 {
		ic.note(unreadText(unknown))
	}
}

func unreadText(fields []string) string {
	return fmt.Sprintf("images that only the values in %.1000s select", strings.Join(distinct(fields), " and "))
}
