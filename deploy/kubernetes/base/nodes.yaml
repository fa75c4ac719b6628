apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringtide
spec:
  serviceName: ringtide-nodes
  # No seed becomes ready until all seeds are running.
  podManagementPolicy: Parallel
  # With Parallel, Kubernetes' rolling update replaces a pod while another is down, and ignores the disruption budget.
  # ../update.sh replaces the pods instead. The null clears the defaults left by an earlier rolling update.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null
  # Gives a node time to rejoin its groups before update.sh stops the next one.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: ringtide
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ringtide
        app.kubernetes.io/component: node
    spec:
      automountServiceAccountToken: false
      # Service links would set environment variables that begin with RINGTIDE_.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        # One node per machine: losing a machine with two nodes could cost a group its majority.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: ringtide
                  app.kubernetes.io/component: node
      topologySpreadConstraints:
        # DoNotSchedule would leave the pods pending on machines without a zone label.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: ringtide
              app.kubernetes.io/component: node
      containers:
        - name: node
          image: ringtide
          command: [sh, /etc/ringtide/start.sh]
          workingDir: /ringtide
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            # Kubernetes 1.35 and later copy this label from the machine to the pod. Without it, the value is empty.
            - name: POD_ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            # This ConfigMap exists only while a pod with a lost volume is being replaced.
            - name: REPLACED_POD
              valueFrom:
                configMapKeyRef: { name: ringtide-replace, key: pod, optional: true }
            - name: REPLACED_NODE
              valueFrom:
                configMapKeyRef: { name: ringtide-replace, key: node, optional: true }
            - { name: SETTINGS, value: /etc/ringtide }
            - { name: SECRETS, value: /etc/ringtide-secrets }
            - { name: RINGTIDE_ROOT_PASSWORD_FILE, value: /etc/ringtide-secrets/root-password }
          ports:
            - { name: clients, containerPort: 55560 }
            - { name: iotdb, containerPort: 6667 }
            - { name: http, containerPort: 18080 }
            - { name: influx, containerPort: 8086 }
            - { name: mqtt, containerPort: 1883 }
          # /health succeeds while the node waits for DNS, seeds or replicas, because a restart would not help.
          livenessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            requests: { cpu: "1", memory: 1536Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: home, mountPath: /ringtide }
            - { name: data, mountPath: /ringtide/data }
            - { name: settings, mountPath: /etc/ringtide, readOnly: true }
            - { name: secrets, mountPath: /etc/ringtide-secrets, readOnly: true }
      volumes:
        - name: home
          emptyDir: {}
        - name: settings
          configMap: { name: ringtide }
        - name: secrets
          secret:
            secretName: ringtide
            # Mode 0440. The node reads the files through fsGroup.
            defaultMode: 288
            items:
              - { key: root-password, path: root-password }
              - { key: internal-secret, path: internal-secret }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 50Gi }
