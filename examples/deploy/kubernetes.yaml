# Three copies of the application. docs/guide/deploy-application.md says what to prepare.
apiVersion: v1
kind: Service
metadata: { name: seats-members }
spec:
  # Headless, so its name has the address of each pod. Members must find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: seats }
  ports: [{ name: members, port: 7181 }]
---
# For visitors. It leads only to the pods that are ready.
apiVersion: v1
kind: Service
metadata: { name: seats }
spec:
  selector: { app.kubernetes.io/name: seats }
  ports: [{ name: http, port: 80, targetPort: 8080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: seats }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: seats } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: seats }
spec:
  serviceName: seats-members
  replicas: 3
  # The first pod becomes ready only together with the others, so they must not wait for it.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app.kubernetes.io/name: seats } }
  template:
    metadata: { labels: { app.kubernetes.io/name: seats } }
    spec:
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        # Otherwise each mount visits every file, and each tenant is a file.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: seats } }
      containers:
        - name: seats
          image: registry.example/seats:1
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: SEEDS, value: 'wss://seats-members.$(NAMESPACE).svc:7181' }
            - { name: ADVERTISE, value: 'wss://$(POD).seats-members.$(NAMESPACE).svc:7181' }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 2 }
          # Requests still arrive for a moment after a pod is told to end.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # A database with `module` needs at least 1Gi. See "Size a server" in docs/reference/performance.md.
          resources: { requests: { cpu: 250m, memory: 512Mi }, limits: { memory: 512Mi } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/seats }
            - { name: tls, mountPath: /etc/seats/tls, readOnly: true }
      volumes:
        - { name: tls, secret: { secretName: seats-tls } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 5Gi } } }
