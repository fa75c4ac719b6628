import { parseAllDocuments } from "yaml";

/* The fields of Kubernetes' resources that tests read. */

type Labels = Readonly<Record<string, string>>;

interface KeyRef {
  readonly name: string;
  readonly key: string;
  readonly optional?: boolean;
}

export interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string }; readonly configMapKeyRef?: KeyRef };
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface Container {
  readonly command: readonly string[];
  readonly image: string;
  readonly workingDir: string;
  readonly env?: readonly Variable[];
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly resources: { readonly requests: { readonly memory: string } };
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[];
}

export interface Volume {
  readonly name: string;
  readonly emptyDir?: object;
  readonly configMap?: { readonly name: string };
  readonly secret?: {
    readonly secretName: string;
    readonly defaultMode: number;
    readonly optional?: boolean;
    readonly items?: readonly { readonly key: string; readonly path: string }[];
  };
}

export interface PodTemplate {
  readonly metadata: { readonly labels: Labels };
  readonly spec: {
    readonly terminationGracePeriodSeconds?: number;
    readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number; readonly fsGroup: number };
    readonly initContainers?: readonly Container[];
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

interface Specs {
  readonly StatefulSet: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly podManagementPolicy: string;
    readonly updateStrategy?: { readonly type: string };
    readonly selector: { readonly matchLabels: Labels };
    readonly template: PodTemplate;
    readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[];
  };
  readonly Service: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Labels;
    readonly ports: readonly { readonly port: number; readonly targetPort: string }[];
  };
  readonly PodDisruptionBudget: {
    readonly maxUnavailable: number;
    readonly selector: { readonly matchLabels: Labels };
  };
  readonly CronJob: { readonly jobTemplate: { readonly spec: { readonly template: PodTemplate } } };
  readonly ConfigMap: undefined;
}

export interface Resource<Kind extends keyof Specs = keyof Specs> {
  readonly kind: Kind;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec: Specs[Kind];
  readonly data?: Labels;
}

export function resourcesOf(yaml: string): readonly Resource[] {
  return parseAllDocuments(yaml).map((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw error;
    return document.toJS() as Resource;
  });
}

export function find<Kind extends keyof Specs>(all: readonly Resource[], kind: Kind, name: string): Resource<Kind> {
  const found = all.find((each) => each.kind === kind && each.metadata.name === name);
  if (found === undefined) throw new Error(`there is no ${kind} ${name}`);
  return found as Resource<Kind>;
}

/** Resolves a container's named port to its number. */
export function portOf({ ports }: Container, name: string | undefined): number | undefined {
  return ports?.find((port) => port.name === name)?.containerPort;
}
