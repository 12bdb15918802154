using System.Security.Cryptography.X509Certificates;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// The trust and the credentials that a verb is to try, in place of those of its environment and its machine. It always uses the node's
/// port, as a client on another machine would.
/// </summary>
/// <param name="User">Null sends no credentials.</param>
internal sealed record GivenAccess(X509Certificate2Collection Roots, string? User = null, string? Password = null)
{
    public string? Variable(string name) => name switch
    {
        AdminClient.UserVariable => User,
        AdminClient.PasswordVariable => Password,
        _ => null,
    };

    public override string ToString() => User ?? "";
}
