namespace Cluster.Server.Control;

/// <summary>The routes at which the control plane asks other nodes. `NodeApi` serves them.</summary>
internal static class ControlPaths
{
    public const string Status = "/api/status";
    public const string Topology = "/api/topology";
    public const string Config = "/api/config";
    public const string ConfigTrial = "/api/config/trial";
    public const string CredentialsTrial = "/api/rotations/trial";
    public const string SharedConfig = "/api/shared-config";
    public const string Rotations = "/api/rotations";
}
