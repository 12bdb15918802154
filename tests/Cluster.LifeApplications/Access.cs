namespace Cluster.LifeApplications;

/// <summary>What the operator has given an application.</summary>
/// <param name="Authority">The path of authority.pem.</param>
internal sealed record Access(string[] Hosts, string User, string Password, string Authority)
{
    public const int RespPort = 7379;

    public string ConnectionString => $"Hosts={string.Join(',', Hosts)};User={User};Password={Password};Authority={Authority}";
}
