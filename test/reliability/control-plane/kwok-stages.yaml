# How kwok plays the kubelets. As under a kubelet, a pod's status changes three times until the pod is ready, and once when it ends.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: node-ready }
spec:
  resourceRef: { apiGroup: v1, kind: Node }
  selector:
    matchExpressions:
      - {
          key: '.status.conditions.[] | select(.type == "Ready") | .status',
          operator: NotIn,
          values: ["True"],
        }
  next:
    statusTemplate: |
      conditions:
      {{ range NodeConditions }}
      - type: {{ .type }}
        status: {{ .status | Quote }}
        reason: {{ .reason }}
        message: {{ .message | Quote }}
        lastHeartbeatTime: {{ Now | Quote }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-create }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.startTime, operator: DoesNotExist }
  next:
    event: { type: Normal, reason: Pulled, message: The image is already on the node }
    statusTemplate: |
      startTime: {{ Now | Quote }}
      conditions:
      - { type: PodReadyToStartContainers, status: "True", lastTransitionTime: {{ Now | Quote }} }
      - { type: Initialized, status: "True", lastTransitionTime: {{ Now | Quote }} }
      - { type: ContainersReady, status: "False", lastTransitionTime: {{ Now | Quote }} }
      - { type: Ready, status: "False", lastTransitionTime: {{ Now | Quote }} }
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name }}
        image: {{ .image }}
        imageID: {{ .image }}@sha256:{{ sha256sum .image }}
        containerID: containerd://{{ sha256sum $.metadata.uid }}
        restartCount: 0
        ready: false
        state: { waiting: { reason: ContainerCreating } }
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-start }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.startTime, operator: Exists }
      - { key: .status.phase, operator: In, values: [Pending] }
  delay: { durationMilliseconds: 1000 }
  next:
    event: { type: Normal, reason: Created, message: Created the container }
    statusTemplate: |
      phase: Running
      podIP: {{ PodIPWith .spec.nodeName false .metadata.uid .metadata.name .metadata.namespace }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name }}
        image: {{ .image }}
        imageID: {{ .image }}@sha256:{{ sha256sum .image }}
        containerID: containerd://{{ sha256sum $.metadata.uid }}
        restartCount: 0
        ready: false
        state: { running: { startedAt: {{ Now | Quote }} } }
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-ready }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Running] }
      - {
          key: '.status.conditions.[] | select(.type == "Ready") | .status',
          operator: NotIn,
          values: ["True"],
        }
  delay: { durationMilliseconds: 1000 }
  next:
    event: { type: Normal, reason: Started, message: Started the container }
    statusTemplate: |
      conditions:
      - { type: ContainersReady, status: "True", lastTransitionTime: {{ Now | Quote }} }
      - { type: Ready, status: "True", lastTransitionTime: {{ Now | Quote }} }
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name }}
        image: {{ .image }}
        imageID: {{ .image }}@sha256:{{ sha256sum .image }}
        containerID: containerd://{{ sha256sum $.metadata.uid }}
        restartCount: 0
        ready: true
        state: { running: { startedAt: {{ Now | Quote }} } }
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-end }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: Exists }
      - { key: .status.phase, operator: NotIn, values: [Succeeded] }
  delay: { durationMilliseconds: 500 }
  next:
    event: { type: Normal, reason: Killing, message: Stopping the container }
    statusTemplate: |
      phase: Succeeded
      conditions:
      - { type: ContainersReady, status: "False", lastTransitionTime: {{ Now | Quote }} }
      - { type: Ready, status: "False", lastTransitionTime: {{ Now | Quote }} }
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name }}
        image: {{ .image }}
        imageID: {{ .image }}@sha256:{{ sha256sum .image }}
        containerID: containerd://{{ sha256sum $.metadata.uid }}
        restartCount: 0
        ready: false
        state: { terminated: { exitCode: 0 } }
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-delete }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: Exists }
      - { key: .status.phase, operator: In, values: [Succeeded] }
  delay: { durationMilliseconds: 500 }
  next:
    delete: true
