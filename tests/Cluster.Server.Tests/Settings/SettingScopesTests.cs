using Xunit;

namespace Cluster.Server.Tests.Settings;

public class SettingScopesTests
{
    private static readonly string[] Keys =
        [.. KeyPaths.Of(SettingsLoader.Reference).Where(key => key.StartsWith(SettingScopes.Prefix, StringComparison.Ordinal))];

    [Fact]
    public void Every_setting_belongs_to_the_node_or_to_the_cluster() => Assert.All(Keys, key =>
    {
        bool[] scopes = [SettingScopes.BelongsToNode(key), SettingScopes.Stored.Contains(key), SettingScopes.Founding.Contains(key)];
        Assert.Single(scopes, isIn => isIn);
    });

    [Fact]
    public void A_setting_that_the_cluster_reads_only_when_it_forms_names_the_command_that_changes_it() =>
        Assert.All(SettingScopes.Founding, key => Assert.NotNull(SettingScopes.OtherCommandFor(key)));

    /// <summary>The stored ones reach the archive, which may be unencrypted.</summary>
    [Fact]
    public void No_stored_setting_takes_a_credential() =>
        Assert.All(SettingScopes.Stored, key => Assert.Null(Definition.Parse($"{key}=text").Credential));
}
