using Cluster.Server.Redis;
using Cluster.Server.Redis.Access;
using Cluster.Server.Users;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Keys;

public sealed class LostSecretTests
{
    [Fact]
    public void A_change_of_users_ends_a_connection_of_an_old_secret_and_no_command_of_an_HTTP_request()
    {
        var (access, session) = (new AccessControl([]), new ClientSession(1, null, null) { User = User.SecretHolder });
        Assert.False(access.HasLostSecret(session));
        session.PasswordHash = UserRules.HashOf("a-secret-that-has-ended"u8);
        Assert.True(access.HasLostSecret(session));
    }
}
