apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    api-approved.openshift.io: https://github.com/openshift/api/pull/519
    api.openshift.io/merged-by-featuregates: "true"
    include.release.openshift.io/ibm-cloud-managed: "true"
    include.release.openshift.io/self-managed-high-availability: "true"
  name: configs.imageregistry.operator.openshift.io
spec:
  group: imageregistry.operator.openshift.io
  names:
    kind: Config
    listKind: ConfigList
    plural: configs
    singular: config
  scope: Cluster
  versions:
  - name: v1
    schema:
      openAPIV3Schema:
        description: |-
          Config is the configuration object for a registry instance managed by
          the registry operator

          Compatibility level 1: Stable within a major release for a minimum of 12 months or 3 minor releases (whichever is longer).
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: ImageRegistrySpec defines the specs for the running registry.
            properties:
              affinity:
                description: affinity is a group of node affinity scheduling rules
                  for the image registry pod(s).
                properties:
                  nodeAffinity:
                    description: Describes node affinity scheduling rules for the
                      pod.
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and adding
                          "weight" to the sum if the node matches the corresponding matchExpressions; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: |-
                            An empty preferred scheduling term matches all objects with implicit weight 0
                            (i.e. it's a no-op). A null preferred scheduling term matches no objects (i.e. is also a no-op).
                          properties:
                            preference:
                              description: A node selector term, associated with the
                                corresponding weight.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            weight:
                              description: Weight associated with matching the corresponding
                                nodeSelectorTerm, in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - preference
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to an update), the system
                          may or may not try to eventually evict the pod from its node.
                        properties:
                          nodeSelectorTerms:
                            description: Required. A list of node selector terms.
                              The terms are ORed.
                            items:
                              description: |-
                                A null or empty node selector term matches no objects. The requirements of
                                them are ANDed.
                                The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - nodeSelectorTerms
                        type: object
                        x-kubernetes-map-type: atomic
                    type: object
                  podAffinity:
                    description: Describes pod affinity scheduling rules (e.g. co-locate
                      this pod in the same node, zone, etc. as some other pod(s)).
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and adding
                          "weight" to the sum if the node has pods which matches the corresponding podAffinityTerm; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: The weights of all of the matched WeightedPodAffinityTerm
                            fields are added per-node to find the most preferred node(s)
                          properties:
                            podAffinityTerm:
                              description: Required. A pod affinity term, associated
                                with the corresponding weight.
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            weight:
                              description: |-
                                weight associated with matching the corresponding podAffinityTerm,
                                in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - podAffinityTerm
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to a pod label update), the
                          system may or may not try to eventually evict the pod from its node.
                          When there are multiple elements, the lists of nodes corresponding to each
                          podAffinityTerm are intersected, i.e. all terms must be satisfied.
                        items:
                          description: |-
                            Defines a set of pods (namely those matching the labelSelector
                            relative to the given namespace(s)) that this pod should be
                            co-located (affinity) or not co-located (anti-affinity) with,
                            where co-located is defined as running on a node whose value of
                            the label with key <topologyKey> matches that of any node on which
                            a pod of the set of pods is running
                          properties:
                            labelSelector:
                              description: |-
                                A label query over a set of resources, in this case pods.
                                If it's null, this PodAffinityTerm matches with no Pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            matchLabelKeys:
                              description: |-
                                MatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                Also, matchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              description: |-
                                MismatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              description: |-
                                A label query over the set of namespaces that the term applies to.
                                The term is applied to the union of the namespaces selected by this field
                                and the ones listed in the namespaces field.
                                null selector and null or empty namespaces list means "this pod's namespace".
                                An empty selector ({}) matches all namespaces.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            namespaces:
                              description: |-
                                namespaces specifies a static list of namespace names that the term applies to.
                                The term is applied to the union of the namespaces listed in this field
                                and the ones selected by namespaceSelector.
                                null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            topologyKey:
                              description: |-
                                This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                whose value of the label with key topologyKey matches that of any node on which any of the
                                selected pods is running.
                                Empty topologyKey is not allowed.
                              type: string
                          required:
                          - topologyKey
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                  podAntiAffinity:
                    description: Describes pod anti-affinity scheduling rules (e.g.
                      avoid putting this pod in the same node, zone, etc. as some
                      other pod(s)).
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the anti-affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling anti-affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and adding
                          "weight" to the sum if the node has pods which matches the corresponding podAffinityTerm; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: The weights of all of the matched WeightedPodAffinityTerm
                            fields are added per-node to find the most preferred node(s)
                          properties:
                            podAffinityTerm:
                              description: Required. A pod affinity term, associated
                                with the corresponding weight.
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            weight:
                              description: |-
                                weight associated with matching the corresponding podAffinityTerm,
                                in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - podAffinityTerm
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the anti-affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the anti-affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to a pod label update), the
                          system may or may not try to eventually evict the pod from its node.
                          When there are multiple elements, the lists of nodes corresponding to each
                          podAffinityTerm are intersected, i.e. all terms must be satisfied.
                        items:
                          description: |-
                            Defines a set of pods (namely those matching the labelSelector
                            relative to the given namespace(s)) that this pod should be
                            co-located (affinity) or not co-located (anti-affinity) with,
                            where co-located is defined as running on a node whose value of
                            the label with key <topologyKey> matches that of any node on which
                            a pod of the set of pods is running
                          properties:
                            labelSelector:
                              description: |-
                                A label query over a set of resources, in this case pods.
                                If it's null, this PodAffinityTerm matches with no Pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            matchLabelKeys:
                              description: |-
                                MatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                Also, matchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              description: |-
                                MismatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              description: |-
                                A label query over the set of namespaces that the term applies to.
                                The term is applied to the union of the namespaces selected by this field
                                and the ones listed in the namespaces field.
                                null selector and null or empty namespaces list means "this pod's namespace".
                                An empty selector ({}) matches all namespaces.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            namespaces:
                              description: |-
                                namespaces specifies a static list of namespace names that the term applies to.
                                The term is applied to the union of the namespaces listed in this field
                                and the ones selected by namespaceSelector.
                                null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            topologyKey:
                              description: |-
                                This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                whose value of the label with key topologyKey matches that of any node on which any of the
                                selected pods is running.
                                Empty topologyKey is not allowed.
                              type: string
                          required:
                          - topologyKey
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                type: object
              defaultRoute:
                description: |-
                  defaultRoute indicates whether an external facing route for the registry
                  should be created using the default generated hostname.
                type: boolean
              disableRedirect:
                description: |-
                  disableRedirect controls whether to route all data through the Registry,
                  rather than redirecting to the backend.
                type: boolean
              httpSecret:
                description: httpSecret is the value needed by the registry to secure
                  uploads, generated by default.
                type: string
              logLevel:
                default: Normal
                description: |-
                  logLevel is an intent based logging for an overall component.  It does not give fine grained control, but it is a
                  simple way to manage coarse grained logging choices that operators have to interpret for their operands.

                  Valid values are: "Normal", "Debug", "Trace", "TraceAll".
                  Defaults to "Normal".
                enum:
                - ""
                - Normal
                - Debug
                - Trace
                - TraceAll
                type: string
              logging:
                description: logging is deprecated, use logLevel instead.
                format: int64
                type: integer
              managementState:
                description: managementState indicates whether and how the operator
                  should manage the component
                pattern: ^(Managed|Unmanaged|Force|Removed)$
                type: string
              nodeSelector:
                additionalProperties:
                  type: string
                description: |-
                  nodeSelector defines the node selection constraints for the registry
                  pod.
                type: object
              observedConfig:
                description: |-
                  observedConfig holds a sparse config that controller has observed from the cluster state.  It exists in spec because
                  it is an input to the level for the operator
                nullable: true
                type: object
                x-kubernetes-preserve-unknown-fields: true
              operatorLogLevel:
                default: Normal
                description: |-
                  operatorLogLevel is an intent based logging for the operator itself.  It does not give fine grained control, but it is a
                  simple way to manage coarse grained logging choices that operators have to interpret for themselves.

                  Valid values are: "Normal", "Debug", "Trace", "TraceAll".
                  Defaults to "Normal".
                enum:
                - ""
                - Normal
                - Debug
                - Trace
                - TraceAll
                type: string
              proxy:
                description: |-
                  proxy defines the proxy to be used when calling master api, upstream
                  registries, etc.
                properties:
                  http:
                    description: |-
                      http defines the proxy to be used by the image registry when
                      accessing HTTP endpoints.
                    type: string
                  https:
                    description: |-
                      https defines the proxy to be used by the image registry when
                      accessing HTTPS endpoints.
                    type: string
                  noProxy:
                    description: |-
                      noProxy defines a comma-separated list of host names that shouldn't
                      go through any proxy.
                    type: string
                type: object
              readOnly:
                description: |-
                  readOnly indicates whether the registry instance should reject attempts
                  to push new images or delete existing ones.
                type: boolean
              replicas:
                description: replicas determines the number of registry instances
                  to run.
                format: int32
                type: integer
              requests:
                description: |-
                  requests controls how many parallel requests a given registry instance
                  will handle before queuing additional requests.
                properties:
                  read:
                    description: read defines limits for image registry's reads.
                    properties:
                      maxInQueue:
                        description: maxInQueue sets the maximum queued api requests
                          to the registry.
                        type: integer
                      maxRunning:
                        description: maxRunning sets the maximum in flight api requests
                          to the registry.
                        type: integer
                      maxWaitInQueue:
                        description: |-
                          maxWaitInQueue sets the maximum time a request can wait in the queue
                          before being rejected.
                        format: duration
                        type: string
                    type: object
                  write:
                    description: write defines limits for image registry's writes.
                    properties:
                      maxInQueue:
                        description: maxInQueue sets the maximum queued api requests
                          to the registry.
                        type: integer
                      maxRunning:
                        description: maxRunning sets the maximum in flight api requests
                          to the registry.
                        type: integer
                      maxWaitInQueue:
                        description: |-
                          maxWaitInQueue sets the maximum time a request can wait in the queue
                          before being rejected.
                        format: duration
                        type: string
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              resources:
                description: resources defines the resource requests+limits for the
                  registry pod.
                properties:
                  claims:
                    description: |-
                      Claims lists the names of resources, defined in spec.resourceClaims,
                      that are used by this container.

                      This is an alpha field and requires enabling the
                      DynamicResourceAllocation feature gate.

                      This field is immutable. It can only be set for containers.
                    items:
                      description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                      properties:
                        name:
                          description: |-
                            Name must match the name of one entry in pod.spec.resourceClaims of
                            the Pod where this field is used. It makes that resource available
                            inside a container.
                          type: string
                        request:
                          description: |-
                            Request is the name chosen for a request in the referenced claim.
                            If empty, everything from the claim is made available, otherwise
                            only the result of this request.
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  limits:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Limits describes the maximum amount of compute resources allowed.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                  requests:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Requests describes the minimum amount of compute resources required.
                      If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                      otherwise to an implementation-defined value. Requests cannot exceed Limits.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              rolloutStrategy:
                description: |-
                  rolloutStrategy defines rollout strategy for the image registry
                  deployment.
                pattern: ^(RollingUpdate|Recreate)$
                type: string
              routes:
                description: |-
                  routes defines additional external facing routes which should be
                  created for the registry.
                items:
                  description: |-
                    ImageRegistryConfigRoute holds information on external route access to image
                    registry.
                  properties:
                    hostname:
                      description: hostname for the route.
                      type: string
                    name:
                      description: name of the route to be created.
                      type: string
                    secretName:
                      description: |-
                        secretName points to secret containing the certificates to be used
                        by the route.
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              storage:
                description: |-
                  storage details for configuring registry storage, e.g. S3 bucket
                  coordinates.
                properties:
                  azure:
                    description: azure represents configuration that uses Azure Blob
                      Storage.
                    properties:
                      accountName:
                        description: accountName defines the account to be used by
                          the registry.
                        type: string
                      cloudName:
                        description: |-
                          cloudName is the name of the Azure cloud environment to be used by the
                          registry. If empty, the operator will set it based on the infrastructure
                          object.
                        type: string
                      container:
                        description: container defines Azure's container to be used
                          by registry.
                        maxLength: 63
                        minLength: 3
                        pattern: ^[0-9a-z]+(-[0-9a-z]+)*$
                        type: string
                      networkAccess:
                        default:
                          type: External
                        description: |-
                          networkAccess defines the network access properties for the storage account.
                          Defaults to type: External.
                        properties:
                          internal:
                            description: |-
                              internal defines the vnet and subnet names to configure a private
                              endpoint and connect it to the storage account in order to make it
                              private.
                              when type: Internal and internal is unset, the image registry operator
                              will discover vnet and subnet names, and generate a private endpoint
                              name.
                            properties:
                              networkResourceGroupName:
                                description: |-
                                  networkResourceGroupName is the resource group name where the cluster's vnet
                                  and subnet are. When omitted, the registry operator will use the cluster
                                  resource group (from in the infrastructure status).
                                  If you set a networkResourceGroupName on your install-config.yaml, that
                                  value will be used automatically (for clusters configured with publish:Internal).
                                  Note that both vnet and subnet must be in the same resource group.
                                  It must be between 1 and 90 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_), and
                                  not end with a period.
                                maxLength: 90
                                minLength: 1
                                pattern: ^[0-9A-Za-z_.-](?:[0-9A-Za-z_.-]*[0-9A-Za-z_-])?$
                                type: string
                              privateEndpointName:
                                description: |-
                                  privateEndpointName is the name of the private endpoint for the registry.
                                  When provided, the registry will use it as the name of the private endpoint
                                  it will create for the storage account. When omitted, the registry will
                                  generate one.
                                  It must be between 2 and 64 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                  It must start with an alphanumeric character and end with an alphanumeric character or an underscore.
                                maxLength: 64
                                minLength: 2
                                pattern: ^[0-9A-Za-z][0-9A-Za-z_.-]*[0-9A-Za-z_]$
                                type: string
                              subnetName:
                                description: |-
                                  subnetName is the name of the subnet the registry operates in. When omitted,
                                  the registry operator will discover and set this by using the `kubernetes.io_cluster.<cluster-id>`
                                  tag in the vnet resource, then using one of listed subnets.
                                  Advanced cluster network configurations that use network security groups
                                  to protect subnets should ensure the provided subnetName has access to
                                  Azure Storage service.
                                  It must be between 1 and 80 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                maxLength: 80
                                minLength: 1
                                pattern: ^[0-9A-Za-z](?:[0-9A-Za-z_.-]*[0-9A-Za-z_])?$
                                type: string
                              vnetName:
                                description: |-
                                  vnetName is the name of the vnet the registry operates in. When omitted,
                                  the registry operator will discover and set this by using the `kubernetes.io_cluster.<cluster-id>`
                                  tag in the vnet resource. This tag is set automatically by the installer.
                                  Commonly, this will be the same vnet as the cluster.
                                  Advanced cluster network configurations should ensure the provided vnetName
                                  is the vnet of the nodes where the image registry pods are running from.
                                  It must be between 2 and 64 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                  It must start with an alphanumeric character and end with an alphanumeric character or an underscore.
                                maxLength: 64
                                minLength: 2
                                pattern: ^[0-9A-Za-z][0-9A-Za-z_.-]*[0-9A-Za-z_]$
                                type: string
                            type: object
                          type:
                            default: External
                            description: |-
                              type is the network access level to be used for the storage account.
                              type: Internal means the storage account will be private, type: External
                              means the storage account will be publicly accessible.
                              Internal storage accounts are only exposed within the cluster's vnet.
                              External storage accounts are publicly exposed on the internet.
                              When type: Internal is used, a vnetName, subNetName and privateEndpointName
                              may optionally be specified. If unspecificed, the image registry operator
                              will discover vnet and subnet names, and generate a privateEndpointName.
                              Defaults to "External".
                            enum:
                            - Internal
                            - External
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: internal is forbidden when type is not Internal
                          rule: 'has(self.type) && self.type == ''Internal'' ?  true
                            : !has(self.internal)'
                    type: object
                  emptyDir:
                    description: |-
                      emptyDir represents ephemeral storage on the pod's host node.
                      WARNING: this storage cannot be used with more than 1 replica and
                      is not suitable for production use. When the pod is removed from a
                      node for any reason, the data in the emptyDir is deleted forever.
                    type: object
                  gcs:
                    description: gcs represents configuration that uses Google Cloud
                      Storage.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      keyID:
                        description: |-
                          keyID is the KMS key ID to use for encryption.
                          Optional, buckets are encrypted by default on GCP.
                          This allows for the use of a custom encryption key.
                        type: string
                      projectID:
                        description: |-
                          projectID is the Project ID of the GCP project that this bucket should
                          be associated with.
                        type: string
                      region:
                        description: |-
                          region is the GCS location in which your bucket exists.
                          Optional, will be set based on the installed GCS Region.
                        type: string
                    type: object
                  ibmcos:
                    description: ibmcos represents configuration that uses IBM Cloud
                      Object Storage.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      location:
                        description: |-
                          location is the IBM Cloud location in which your bucket exists.
                          Optional, will be set based on the installed IBM Cloud location.
                        type: string
                      resourceGroupName:
                        description: |-
                          resourceGroupName is the name of the IBM Cloud resource group that this
                          bucket and its service instance is associated with.
                          Optional, will be set based on the installed IBM Cloud resource group.
                        type: string
                      resourceKeyCRN:
                        description: |-
                          resourceKeyCRN is the CRN of the IBM Cloud resource key that is created
                          for the service instance. Commonly referred as a service credential and
                          must contain HMAC type credentials.
                          Optional, will be computed if not provided.
                        pattern: ^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+:resource-key:.+$
                        type: string
                      serviceInstanceCRN:
                        description: |-
                          serviceInstanceCRN is the CRN of the IBM Cloud Object Storage service
                          instance that this bucket is associated with.
                          Optional, will be computed if not provided.
                        pattern: ^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+::$
                        type: string
                    type: object
                  managementState:
                    description: |-
                      managementState indicates if the operator manages the underlying
                      storage unit. If Managed the operator will remove the storage when
                      this operator gets Removed.
                    pattern: ^(Managed|Unmanaged)$
                    type: string
                  oss:
                    description: oss represents configuration that uses Alibaba Cloud
                      Object Storage Service.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's data.
                          About Bucket naming, more details you can look at the [official documentation](https://www.alibabacloud.com/help/doc-detail/257087.htm)
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default will be autogenerated in the form of <clusterid>-image-registry-<region>-<random string 27 chars>
                        maxLength: 63
                        minLength: 3
                        pattern: ^[0-9a-z]+(-[0-9a-z]+)*$
                        type: string
                      encryption:
                        anyOf:
                        - not:
                            required:
                            - kms
                          properties:
                            method:
                              not:
                                enum:
                                - KMS
                        - properties:
                            method:
                              enum:
                              - KMS
                          required:
                          - kms
                        description: |-
                          encryption specifies whether you would like your data encrypted on the server side.
                          More details, you can look cat the [official documentation](https://www.alibabacloud.com/help/doc-detail/117914.htm)
                        properties:
                          kms:
                            description: kms (key management service) is an encryption
                              type that holds the struct for KMS KeyID
                            properties:
                              keyID:
                                description: keyID holds the KMS encryption key ID
                                minLength: 1
                                type: string
                            required:
                            - keyID
                            type: object
                          method:
                            default: AES256
                            description: |-
                              method defines the different encrytion modes available
                              Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                              Currently the default is `AES256`.
                            enum:
                            - KMS
                            - AES256
                            type: string
                        type: object
                      endpointAccessibility:
                        default: Internal
                        description: |-
                          endpointAccessibility specifies whether the registry use the OSS VPC internal endpoint
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default is `Internal`.
                        enum:
                        - Internal
                        - Public
                        - ""
                        type: string
                      region:
                        description: |-
                          region is the Alibaba Cloud Region in which your bucket exists.
                          For a list of regions, you can look at the [official documentation](https://www.alibabacloud.com/help/doc-detail/31837.html).
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default will be based on the installed Alibaba Cloud Region.
                        type: string
                    type: object
                  pvc:
                    description: pvc represents configuration that uses a PersistentVolumeClaim.
                    properties:
                      claim:
                        description: claim defines the Persisent Volume Claim's name
                          to be used.
                        type: string
                    type: object
                  s3:
                    description: s3 represents configuration that uses Amazon Simple
                      Storage Service.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      chunkSizeMiB:
                        description: |-
                          chunkSizeMiB defines the size of the multipart upload chunks of the S3 API.
                          The S3 API requires multipart upload chunks to be at least 5MiB.
                          When omitted, this means no opinion and the platform is left to choose a reasonable default, which is subject to change over time.
                          The current default value is 10 MiB.
                          The value is an integer number of MiB.
                          The minimum value is 5 and the maximum value is 5120 (5 GiB).
                        format: int32
                        maximum: 5120
                        minimum: 5
                        type: integer
                      cloudFront:
                        description: |-
                          cloudFront configures Amazon Cloudfront as the storage middleware in a
                          registry.
                        properties:
                          baseURL:
                            description: baseURL contains the SCHEME://HOST[/PATH]
                              at which Cloudfront is served.
                            type: string
                          duration:
                            description: duration is the duration of the Cloudfront
                              session.
                            format: duration
                            type: string
                          keypairID:
                            description: keypairID is key pair ID provided by AWS.
                            type: string
                          privateKey:
                            description: privateKey points to secret containing the
                              private key, provided by AWS.
                            properties:
                              key:
                                description: The key of the secret to select from.  Must
                                  be a valid secret key.
                                type: string
                              name:
                                default: ""
                                description: |-
                                  Name of the referent.
                                  This field is effectively required, but due to backwards compatibility is
                                  allowed to be empty. Instances of this type with an empty value here are
                                  almost certainly wrong.
                                  More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                type: string
                              optional:
                                description: Specify whether the Secret or its key
                                  must be defined
                                type: boolean
                            required:
                            - key
                            type: object
                            x-kubernetes-map-type: atomic
                        required:
                        - baseURL
                        - keypairID
                        - privateKey
                        type: object
                      encrypt:
                        description: |-
                          encrypt specifies whether the registry stores the image in encrypted
                          format or not.
                          Optional, defaults to false.
                        type: boolean
                      keyID:
                        description: |-
                          keyID is the KMS key ID to use for encryption.
                          Optional, Encrypt must be true, or this parameter is ignored.
                        type: string
                      region:
                        description: |-
                          region is the AWS region in which your bucket exists.
                          Optional, will be set based on the installed AWS Region.
                        type: string
                      regionEndpoint:
                        description: |-
                          regionEndpoint is the endpoint for S3 compatible storage services.
                          It should be a valid URL with scheme, e.g. https://s3.example.com.
                          Optional, defaults based on the Region that is provided.
                        type: string
                      trustedCA:
                        description: |-
                          trustedCA is a reference to a config map containing a CA bundle. The
                          image registry and its operator use certificates from this bundle to
                          verify S3 server certificates.

                          The namespace for the config map referenced by trustedCA is
                          "openshift-config". The key for the bundle in the config map is
                          "ca-bundle.crt".
                        properties:
                          name:
                            description: |-
                              name is the metadata.name of the referenced config map.
                              This field must adhere to standard config map naming restrictions.
                              The name must consist solely of alphanumeric characters, hyphens (-)
                              and periods (.). It has a maximum length of 253 characters.
                              If this field is not specified or is empty string, the default trust
                              bundle will be used.
                            maxLength: 253
                            pattern: ^$|^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        type: object
                      virtualHostedStyle:
                        description: |-
                          virtualHostedStyle enables using S3 virtual hosted style bucket paths with
                          a custom RegionEndpoint
                          Optional, defaults to false.
                        type: boolean
                    type: object
                  swift:
                    description: swift represents configuration that uses OpenStack
                      Object Storage.
                    properties:
                      authURL:
                        description: authURL defines the URL for obtaining an authentication
                          token.
                        type: string
                      authVersion:
                        description: authVersion specifies the OpenStack Auth's version.
                        type: string
                      container:
                        description: |-
                          container defines the name of Swift container where to store the
                          registry's data.
                        type: string
                      domain:
                        description: domain specifies Openstack's domain name for
                          Identity v3 API.
                        type: string
                      domainID:
                        description: domainID specifies Openstack's domain id for
                          Identity v3 API.
                        type: string
                      regionName:
                        description: regionName defines Openstack's region in which
                          container exists.
                        type: string
                      tenant:
                        description: tenant defines Openstack tenant name to be used
                          by registry.
                        type: string
                      tenantID:
                        description: tenant defines Openstack tenant id to be used
                          by registry.
                        type: string
                    type: object
                type: object
              tolerations:
                description: tolerations defines the tolerations for the registry
                  pod.
                items:
                  description: |-
                    The pod this Toleration is attached to tolerates any taint that matches
                    the triple <key,value,effect> using the matching operator <operator>.
                  properties:
                    effect:
                      description: |-
                        Effect indicates the taint effect to match. Empty means match all taint effects.
                        When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                      type: string
                    key:
                      description: |-
                        Key is the taint key that the toleration applies to. Empty means match all taint keys.
                        If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                      type: string
                    operator:
                      description: |-
                        Operator represents a key's relationship to the value.
                        Valid operators are Exists and Equal. Defaults to Equal.
                        Exists is equivalent to wildcard for value, so that a pod can
                        tolerate all taints of a particular category.
                      type: string
                    tolerationSeconds:
                      description: |-
                        TolerationSeconds represents the period of time the toleration (which must be
                        of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                        it is not set, which means tolerate the taint forever (do not evict). Zero and
                        negative values will be treated as 0 (evict immediately) by the system.
                      format: int64
                      type: integer
                    value:
                      description: |-
                        Value is the taint value the toleration matches to.
                        If the operator is Exists, the value should be empty, otherwise just a regular string.
                      type: string
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              topologySpreadConstraints:
                description: topologySpreadConstraints specify how to spread matching
                  pods among the given topology.
                items:
                  description: TopologySpreadConstraint specifies how to spread matching
                    pods among the given topology.
                  properties:
                    labelSelector:
                      description: |-
                        LabelSelector is used to find matching pods.
                        Pods that match this label selector are counted to determine the number of pods
                        in their corresponding topology domain.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    matchLabelKeys:
                      description: |-
                        MatchLabelKeys is a set of pod label keys to select the pods over which
                        spreading will be calculated. The keys are used to lookup values from the
                        incoming pod labels, those key-value labels are ANDed with labelSelector
                        to select the group of existing pods over which spreading will be calculated
                        for the incoming pod. The same key is forbidden to exist in both MatchLabelKeys and LabelSelector.
                        MatchLabelKeys cannot be set when LabelSelector isn't set.
                        Keys that don't exist in the incoming pod labels will
                        be ignored. A null or empty list means only match against labelSelector.

                        This is a beta field and requires the MatchLabelKeysInPodTopologySpread feature gate to be enabled (enabled by default).
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    maxSkew:
                      description: |-
                        MaxSkew describes the degree to which pods may be unevenly distributed.
                        When `whenUnsatisfiable=DoNotSchedule`, it is the maximum permitted difference
                        between the number of matching pods in the target topology and the global minimum.
                        The global minimum is the minimum number of matching pods in an eligible domain
                        or zero if the number of eligible domains is less than MinDomains.
                        For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                        labelSelector spread as 2/2/1:
                        In this case, the global minimum is 1.
                        | zone1 | zone2 | zone3 |
                        |  P P  |  P P  |   P   |
                        - if MaxSkew is 1, incoming pod can only be scheduled to zone3 to become 2/2/2;
                        scheduling it onto zone1(zone2) would make the ActualSkew(3-1) on zone1(zone2)
                        violate MaxSkew(1).
                        - if MaxSkew is 2, incoming pod can be scheduled onto any zone.
                        When `whenUnsatisfiable=ScheduleAnyway`, it is used to give higher precedence
                        to topologies that satisfy it.
                        It's a required field. Default value is 1 and 0 is not allowed.
                      format: int32
                      type: integer
                    minDomains:
                      description: |-
                        MinDomains indicates a minimum number of eligible domains.
                        When the number of eligible domains with matching topology keys is less than minDomains,
                        Pod Topology Spread treats "global minimum" as 0, and then the calculation of Skew is performed.
                        And when the number of eligible domains with matching topology keys equals or greater than minDomains,
                        this value has no effect on scheduling.
                        As a result, when the number of eligible domains is less than minDomains,
                        scheduler won't schedule more than maxSkew Pods to those domains.
                        If value is nil, the constraint behaves as if MinDomains is equal to 1.
                        Valid values are integers greater than 0.
                        When value is not nil, WhenUnsatisfiable must be DoNotSchedule.

                        For example, in a 3-zone cluster, MaxSkew is set to 2, MinDomains is set to 5 and pods with the same
                        labelSelector spread as 2/2/2:
                        | zone1 | zone2 | zone3 |
                        |  P P  |  P P  |  P P  |
                        The number of domains is less than 5(MinDomains), so "global minimum" is treated as 0.
                        In this situation, new pod with the same labelSelector cannot be scheduled,
                        because computed skew will be 3(3 - 0) if new Pod is scheduled to any of the three zones,
                        it will violate MaxSkew.
                      format: int32
                      type: integer
                    nodeAffinityPolicy:
                      description: |-
                        NodeAffinityPolicy indicates how we will treat Pod's nodeAffinity/nodeSelector
                        when calculating pod topology spread skew. Options are:
                        - Honor: only nodes matching nodeAffinity/nodeSelector are included in the calculations.
                        - Ignore: nodeAffinity/nodeSelector are ignored. All nodes are included in the calculations.

                        If this value is nil, the behavior is equivalent to the Honor policy.
                      type: string
                    nodeTaintsPolicy:
                      description: |-
                        NodeTaintsPolicy indicates how we will treat node taints when calculating
                        pod topology spread skew. Options are:
                        - Honor: nodes without taints, along with tainted nodes for which the incoming pod
                        has a toleration, are included.
                        - Ignore: node taints are ignored. All nodes are included.

                        If this value is nil, the behavior is equivalent to the Ignore policy.
                      type: string
                    topologyKey:
                      description: |-
                        TopologyKey is the key of node labels. Nodes that have a label with this key
                        and identical values are considered to be in the same topology.
                        We consider each <key, value> as a "bucket", and try to put balanced number
                        of pods into each bucket.
                        We define a domain as a particular instance of a topology.
                        Also, we define an eligible domain as a domain whose nodes meet the requirements of
                        nodeAffinityPolicy and nodeTaintsPolicy.
                        e.g. If TopologyKey is "kubernetes.io/hostname", each Node is a domain of that topology.
                        And, if TopologyKey is "topology.kubernetes.io/zone", each zone is a domain of that topology.
                        It's a required field.
                      type: string
                    whenUnsatisfiable:
                      description: |-
                        WhenUnsatisfiable indicates how to deal with a pod if it doesn't satisfy
                        the spread constraint.
                        - DoNotSchedule (default) tells the scheduler not to schedule it.
                        - ScheduleAnyway tells the scheduler to schedule the pod in any location,
                          but giving higher precedence to topologies that would help reduce the
                          skew.
                        A constraint is considered "Unsatisfiable" for an incoming pod
                        if and only if every possible node assignment for that pod would violate
                        "MaxSkew" on some topology.
                        For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                        labelSelector spread as 3/1/1:
                        | zone1 | zone2 | zone3 |
                        | P P P |   P   |   P   |
                        If WhenUnsatisfiable is set to DoNotSchedule, incoming pod can only be scheduled
                        to zone2(zone3) to become 3/2/1(3/1/2) as ActualSkew(2-1) on zone2(zone3) satisfies
                        MaxSkew(1). In other words, the cluster can still be imbalanced, but scheduler
                        won't make it *more* imbalanced.
                        It's a required field.
                      type: string
                  required:
                  - maxSkew
                  - topologyKey
                  - whenUnsatisfiable
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              unsupportedConfigOverrides:
                description: |-
                  unsupportedConfigOverrides overrides the final configuration that was computed by the operator.
                  Red Hat does not support the use of this field.
                  Misuse of this field could lead to unexpected behavior or conflict with other configuration options.
                  Seek guidance from the Red Hat support before using this field.
                  Use of this property blocks cluster upgrades, it must be removed before upgrading your cluster.
                nullable: true
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - replicas
            type: object
          status:
            description: ImageRegistryStatus reports image registry operational status.
            properties:
              conditions:
                description: conditions is a list of conditions and their status
                items:
                  description: OperatorCondition is just the standard condition fields.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              generations:
                description: generations are used to determine when an item needs
                  to be reconciled or has changed in a way that needs a reaction.
                items:
                  description: GenerationStatus keeps track of the generation for
                    a given resource so that decisions about forced updates can be
                    made.
                  properties:
                    group:
                      description: group is the group of the thing you're tracking
                      type: string
                    hash:
                      description: hash is an optional field set for resources without
                        generation that are content sensitive like secrets and configmaps
                      type: string
                    lastGeneration:
                      description: lastGeneration is the last generation of the workload
                        controller involved
                      format: int64
                      type: integer
                    name:
                      description: name is the name of the thing you're tracking
                      type: string
                    namespace:
                      description: namespace is where the thing you're tracking is
                      type: string
                    resource:
                      description: resource is the resource type of the thing you're
                        tracking
                      type: string
                  required:
                  - group
                  - name
                  - namespace
                  - resource
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - group
                - resource
                - namespace
                - name
                x-kubernetes-list-type: map
              latestAvailableRevision:
                description: latestAvailableRevision is the deploymentID of the most
                  recent deployment
                format: int32
                type: integer
                x-kubernetes-validations:
                - message: must only increase
                  rule: self >= oldSelf
              observedGeneration:
                description: observedGeneration is the last generation change you've
                  dealt with
                format: int64
                type: integer
              readyReplicas:
                description: readyReplicas indicates how many replicas are ready and
                  at the desired state
                format: int32
                type: integer
              storage:
                description: |-
                  storage indicates the current applied storage configuration of the
                  registry.
                properties:
                  azure:
                    description: azure represents configuration that uses Azure Blob
                      Storage.
                    properties:
                      accountName:
                        description: accountName defines the account to be used by
                          the registry.
                        type: string
                      cloudName:
                        description: |-
                          cloudName is the name of the Azure cloud environment to be used by the
                          registry. If empty, the operator will set it based on the infrastructure
                          object.
                        type: string
                      container:
                        description: container defines Azure's container to be used
                          by registry.
                        maxLength: 63
                        minLength: 3
                        pattern: ^[0-9a-z]+(-[0-9a-z]+)*$
                        type: string
                      networkAccess:
                        default:
                          type: External
                        description: |-
                          networkAccess defines the network access properties for the storage account.
                          Defaults to type: External.
                        properties:
                          internal:
                            description: |-
                              internal defines the vnet and subnet names to configure a private
                              endpoint and connect it to the storage account in order to make it
                              private.
                              when type: Internal and internal is unset, the image registry operator
                              will discover vnet and subnet names, and generate a private endpoint
                              name.
                            properties:
                              networkResourceGroupName:
                                description: |-
                                  networkResourceGroupName is the resource group name where the cluster's vnet
                                  and subnet are. When omitted, the registry operator will use the cluster
                                  resource group (from in the infrastructure status).
                                  If you set a networkResourceGroupName on your install-config.yaml, that
                                  value will be used automatically (for clusters configured with publish:Internal).
                                  Note that both vnet and subnet must be in the same resource group.
                                  It must be between 1 and 90 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_), and
                                  not end with a period.
                                maxLength: 90
                                minLength: 1
                                pattern: ^[0-9A-Za-z_.-](?:[0-9A-Za-z_.-]*[0-9A-Za-z_-])?$
                                type: string
                              privateEndpointName:
                                description: |-
                                  privateEndpointName is the name of the private endpoint for the registry.
                                  When provided, the registry will use it as the name of the private endpoint
                                  it will create for the storage account. When omitted, the registry will
                                  generate one.
                                  It must be between 2 and 64 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                  It must start with an alphanumeric character and end with an alphanumeric character or an underscore.
                                maxLength: 64
                                minLength: 2
                                pattern: ^[0-9A-Za-z][0-9A-Za-z_.-]*[0-9A-Za-z_]$
                                type: string
                              subnetName:
                                description: |-
                                  subnetName is the name of the subnet the registry operates in. When omitted,
                                  the registry operator will discover and set this by using the `kubernetes.io_cluster.<cluster-id>`
                                  tag in the vnet resource, then using one of listed subnets.
                                  Advanced cluster network configurations that use network security groups
                                  to protect subnets should ensure the provided subnetName has access to
                                  Azure Storage service.
                                  It must be between 1 and 80 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                maxLength: 80
                                minLength: 1
                                pattern: ^[0-9A-Za-z](?:[0-9A-Za-z_.-]*[0-9A-Za-z_])?$
                                type: string
                              vnetName:
                                description: |-
                                  vnetName is the name of the vnet the registry operates in. When omitted,
                                  the registry operator will discover and set this by using the `kubernetes.io_cluster.<cluster-id>`
                                  tag in the vnet resource. This tag is set automatically by the installer.
                                  Commonly, this will be the same vnet as the cluster.
                                  Advanced cluster network configurations should ensure the provided vnetName
                                  is the vnet of the nodes where the image registry pods are running from.
                                  It must be between 2 and 64 characters in length and must consist only of
                                  alphanumeric characters, hyphens (-), periods (.) and underscores (_).
                                  It must start with an alphanumeric character and end with an alphanumeric character or an underscore.
                                maxLength: 64
                                minLength: 2
                                pattern: ^[0-9A-Za-z][0-9A-Za-z_.-]*[0-9A-Za-z_]$
                                type: string
                            type: object
                          type:
                            default: External
                            description: |-
                              type is the network access level to be used for the storage account.
                              type: Internal means the storage account will be private, type: External
                              means the storage account will be publicly accessible.
                              Internal storage accounts are only exposed within the cluster's vnet.
                              External storage accounts are publicly exposed on the internet.
                              When type: Internal is used, a vnetName, subNetName and privateEndpointName
                              may optionally be specified. If unspecificed, the image registry operator
                              will discover vnet and subnet names, and generate a privateEndpointName.
                              Defaults to "External".
                            enum:
                            - Internal
                            - External
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: internal is forbidden when type is not Internal
                          rule: 'has(self.type) && self.type == ''Internal'' ?  true
                            : !has(self.internal)'
                    type: object
                  emptyDir:
                    description: |-
                      emptyDir represents ephemeral storage on the pod's host node.
                      WARNING: this storage cannot be used with more than 1 replica and
                      is not suitable for production use. When the pod is removed from a
                      node for any reason, the data in the emptyDir is deleted forever.
                    type: object
                  gcs:
                    description: gcs represents configuration that uses Google Cloud
                      Storage.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      keyID:
                        description: |-
                          keyID is the KMS key ID to use for encryption.
                          Optional, buckets are encrypted by default on GCP.
                          This allows for the use of a custom encryption key.
                        type: string
                      projectID:
                        description: |-
                          projectID is the Project ID of the GCP project that this bucket should
                          be associated with.
                        type: string
                      region:
                        description: |-
                          region is the GCS location in which your bucket exists.
                          Optional, will be set based on the installed GCS Region.
                        type: string
                    type: object
                  ibmcos:
                    description: ibmcos represents configuration that uses IBM Cloud
                      Object Storage.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      location:
                        description: |-
                          location is the IBM Cloud location in which your bucket exists.
                          Optional, will be set based on the installed IBM Cloud location.
                        type: string
                      resourceGroupName:
                        description: |-
                          resourceGroupName is the name of the IBM Cloud resource group that this
                          bucket and its service instance is associated with.
                          Optional, will be set based on the installed IBM Cloud resource group.
                        type: string
                      resourceKeyCRN:
                        description: |-
                          resourceKeyCRN is the CRN of the IBM Cloud resource key that is created
                          for the service instance. Commonly referred as a service credential and
                          must contain HMAC type credentials.
                          Optional, will be computed if not provided.
                        pattern: ^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+:resource-key:.+$
                        type: string
                      serviceInstanceCRN:
                        description: |-
                          serviceInstanceCRN is the CRN of the IBM Cloud Object Storage service
                          instance that this bucket is associated with.
                          Optional, will be computed if not provided.
                        pattern: ^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+::$
                        type: string
                    type: object
                  managementState:
                    description: |-
                      managementState indicates if the operator manages the underlying
                      storage unit. If Managed the operator will remove the storage when
                      this operator gets Removed.
                    pattern: ^(Managed|Unmanaged)$
                    type: string
                  oss:
                    description: oss represents configuration that uses Alibaba Cloud
                      Object Storage Service.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's data.
                          About Bucket naming, more details you can look at the [official documentation](https://www.alibabacloud.com/help/doc-detail/257087.htm)
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default will be autogenerated in the form of <clusterid>-image-registry-<region>-<random string 27 chars>
                        maxLength: 63
                        minLength: 3
                        pattern: ^[0-9a-z]+(-[0-9a-z]+)*$
                        type: string
                      encryption:
                        description: |-
                          encryption specifies whether you would like your data encrypted on the server side.
                          More details, you can look cat the [official documentation](https://www.alibabacloud.com/help/doc-detail/117914.htm)
                        properties:
                          kms:
                            description: kms (key management service) is an encryption
                              type that holds the struct for KMS KeyID
                            properties:
                              keyID:
                                description: keyID holds the KMS encryption key ID
                                minLength: 1
                                type: string
                            required:
                            - keyID
                            type: object
                          method:
                            default: AES256
                            description: |-
                              method defines the different encrytion modes available
                              Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                              Currently the default is `AES256`.
                            enum:
                            - KMS
                            - AES256
                            type: string
                        type: object
                      endpointAccessibility:
                        default: Internal
                        description: |-
                          endpointAccessibility specifies whether the registry use the OSS VPC internal endpoint
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default is `Internal`.
                        enum:
                        - Internal
                        - Public
                        - ""
                        type: string
                      region:
                        description: |-
                          region is the Alibaba Cloud Region in which your bucket exists.
                          For a list of regions, you can look at the [official documentation](https://www.alibabacloud.com/help/doc-detail/31837.html).
                          Empty value means no opinion and the platform chooses the a default, which is subject to change over time.
                          Currently the default will be based on the installed Alibaba Cloud Region.
                        type: string
                    type: object
                  pvc:
                    description: pvc represents configuration that uses a PersistentVolumeClaim.
                    properties:
                      claim:
                        description: claim defines the Persisent Volume Claim's name
                          to be used.
                        type: string
                    type: object
                  s3:
                    description: s3 represents configuration that uses Amazon Simple
                      Storage Service.
                    properties:
                      bucket:
                        description: |-
                          bucket is the bucket name in which you want to store the registry's
                          data.
                          Optional, will be generated if not provided.
                        type: string
                      chunkSizeMiB:
                        description: |-
                          chunkSizeMiB defines the size of the multipart upload chunks of the S3 API.
                          The S3 API requires multipart upload chunks to be at least 5MiB.
                          When omitted, this means no opinion and the platform is left to choose a reasonable default, which is subject to change over time.
                          The current default value is 10 MiB.
                          The value is an integer number of MiB.
                          The minimum value is 5 and the maximum value is 5120 (5 GiB).
                        format: int32
                        maximum: 5120
                        minimum: 5
                        type: integer
                      cloudFront:
                        description: |-
                          cloudFront configures Amazon Cloudfront as the storage middleware in a
                          registry.
                        properties:
                          baseURL:
                            description: baseURL contains the SCHEME://HOST[/PATH]
                              at which Cloudfront is served.
                            type: string
                          duration:
                            description: duration is the duration of the Cloudfront
                              session.
                            format: duration
                            type: string
                          keypairID:
                            description: keypairID is key pair ID provided by AWS.
                            type: string
                          privateKey:
                            description: privateKey points to secret containing the
                              private key, provided by AWS.
                            properties:
                              key:
                                description: The key of the secret to select from.  Must
                                  be a valid secret key.
                                type: string
                              name:
                                default: ""
                                description: |-
                                  Name of the referent.
                                  This field is effectively required, but due to backwards compatibility is
                                  allowed to be empty. Instances of this type with an empty value here are
                                  almost certainly wrong.
                                  More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                type: string
                              optional:
                                description: Specify whether the Secret or its key
                                  must be defined
                                type: boolean
                            required:
                            - key
                            type: object
                            x-kubernetes-map-type: atomic
                        required:
                        - baseURL
                        - keypairID
                        - privateKey
                        type: object
                      encrypt:
                        description: |-
                          encrypt specifies whether the registry stores the image in encrypted
                          format or not.
                          Optional, defaults to false.
                        type: boolean
                      keyID:
                        description: |-
                          keyID is the KMS key ID to use for encryption.
                          Optional, Encrypt must be true, or this parameter is ignored.
                        type: string
                      region:
                        description: |-
                          region is the AWS region in which your bucket exists.
                          Optional, will be set based on the installed AWS Region.
                        type: string
                      regionEndpoint:
                        description: |-
                          regionEndpoint is the endpoint for S3 compatible storage services.
                          It should be a valid URL with scheme, e.g. https://s3.example.com.
                          Optional, defaults based on the Region that is provided.
                        type: string
                      trustedCA:
                        description: |-
                          trustedCA is a reference to a config map containing a CA bundle. The
                          image registry and its operator use certificates from this bundle to
                          verify S3 server certificates.

                          The namespace for the config map referenced by trustedCA is
                          "openshift-config". The key for the bundle in the config map is
                          "ca-bundle.crt".
                        properties:
                          name:
                            description: |-
                              name is the metadata.name of the referenced config map.
                              This field must adhere to standard config map naming restrictions.
                              The name must consist solely of alphanumeric characters, hyphens (-)
                              and periods (.). It has a maximum length of 253 characters.
                              If this field is not specified or is empty string, the default trust
                              bundle will be used.
                            maxLength: 253
                            pattern: ^$|^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        type: object
                      virtualHostedStyle:
                        description: |-
                          virtualHostedStyle enables using S3 virtual hosted style bucket paths with
                          a custom RegionEndpoint
                          Optional, defaults to false.
                        type: boolean
                    type: object
                  swift:
                    description: swift represents configuration that uses OpenStack
                      Object Storage.
                    properties:
                      authURL:
                        description: authURL defines the URL for obtaining an authentication
                          token.
                        type: string
                      authVersion:
                        description: authVersion specifies the OpenStack Auth's version.
                        type: string
                      container:
                        description: |-
                          container defines the name of Swift container where to store the
                          registry's data.
                        type: string
                      domain:
                        description: domain specifies Openstack's domain name for
                          Identity v3 API.
                        type: string
                      domainID:
                        description: domainID specifies Openstack's domain id for
                          Identity v3 API.
                        type: string
                      regionName:
                        description: regionName defines Openstack's region in which
                          container exists.
                        type: string
                      tenant:
                        description: tenant defines Openstack tenant name to be used
                          by registry.
                        type: string
                      tenantID:
                        description: tenant defines Openstack tenant id to be used
                          by registry.
                        type: string
                    type: object
                type: object
              storageManaged:
                description: storageManaged is deprecated, please refer to Storage.managementState
                type: boolean
              version:
                description: version is the level this availability applies to
                type: string
            required:
            - storage
            - storageManaged
            type: object
        required:
        - metadata
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
