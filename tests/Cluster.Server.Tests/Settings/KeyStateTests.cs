using Cluster.Server.Control.Keys;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public sealed class KeyStateTests
{
    [Theory]
    [InlineData(KeyState.Secret, "Accept Use End Done")]
    [InlineData(KeyState.Authority, "Accept Pause Use End Done")]
    [InlineData(KeyState.Credentials, "Accept Done")]
    public void Each_kind_takes_its_stages_in_order(string kind, string expected)
    {
        List<KeyState> states = [KeyState.None.Beginning(kind, "id")];
        while (states[^1].Unfinished.Any()) states.Add(states[^1].Advancing(kind));
        Assert.Equal(expected, string.Join(' ', states.Select(state => state.Rotations[kind].Stage)));
    }

    [Fact]
    public void A_rotation_ends_the_reminder_of_its_kind_for_nodes_that_were_forgotten_before_it()
    {
        var state = Finished(KeyState.None.WithForgotten(1).Beginning(KeyState.Secret, "id"));
        Assert.Equal([KeyState.Authority, KeyState.Credentials], state.WithForgotten(1).Reminders.Keys);
        Assert.Contains(KeyState.Secret, state.WithForgotten(2).Reminders.Keys);
    }

    [Fact]
    public void A_node_that_is_forgotten_during_a_rotation_keeps_the_reminder() => Assert.Contains(
        KeyState.Secret, Finished(KeyState.None.WithForgotten(1).Beginning(KeyState.Secret, "id").WithForgotten(2)).Reminders.Keys);

    [Fact]
    public void A_new_authority_reminds_of_the_folder_keep() => Assert.Contains(
        "`cluster keep`", Assert.Single(KeyAdvice.Of(Finished(KeyState.None.Beginning(KeyState.Authority, "id")), _ => true)).Remedy);

    [Fact]
    public void The_advice_names_only_keys_that_data_folders_have()
    {
        var state = KeyState.None.WithForgotten(1);
        var advice = Assert.Single(KeyAdvice.Of(state, kind => kind != KeyState.Credentials));
        Assert.Contains("`cluster dismiss secret authority`", advice.Remedy);
        Assert.Empty(KeyAdvice.Of(state, _ => false));
    }

    [Fact]
    public void An_authority_is_retired_from_the_use_of_the_next_and_stays_so_through_rotations_and_restores()
    {
        var paused = KeyState.None.Beginning(KeyState.Authority, "second", ["first"]).Advancing(KeyState.Authority);
        Assert.Null(paused.ForRestoredCluster());
        Assert.Equal(["first"], paused.Advancing(KeyState.Authority).RetiredAuthorities);

        var restored = Finished(Finished(paused).Beginning(KeyState.Authority, "third", ["second"])).ForRestoredCluster()!;
        Assert.Equal(["first", "second"], restored.ForRestoredCluster()!.RetiredAuthorities);
        Assert.Equal(["second", "third"], Finished(restored.Beginning(KeyState.Authority, "first", ["third"])).RetiredAuthorities);
    }

    [Fact]
    public void A_cancellation_retires_the_new_authority_and_keeps_the_reminder_of_a_forgotten_node()
    {
        var begun = KeyState.None.WithForgotten(1).Beginning(KeyState.Authority, "new", ["old"]);
        var cancelled = Finished(begun.Advancing(KeyState.Authority).Advancing(KeyState.Authority).Cancelling("old", ["new"]));
        Assert.Equal(["new"], cancelled.RetiredAuthorities);
        Assert.Equal(["new"], cancelled.Beginning(KeyState.Authority, "next", ["old"]).RetiredAuthorities);
        Assert.Equal(begun.Reminders, cancelled.Reminders);
    }

    private static KeyState Finished(KeyState state) =>
        state.Unfinished.FirstOrDefault().Key is { } kind ? Finished(state.Advancing(kind)) : state;
}
