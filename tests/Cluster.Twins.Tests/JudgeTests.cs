namespace Cluster.Twins.Tests;

public class JudgeTests
{
    [Theory]
    [InlineData("right", "right", false)]
    [InlineData("right", Step.Refused, false)]
    [InlineData(null, "any", false)]
    [InlineData("right", "wrong", true)]
    public void Only_another_result_than_that_of_the_reference_is_wrong(string? expected, string actual, bool isFound) =>
        Assert.Equal(isFound, Judge.WithReference([StepOf(expected, actual)]).Any());

    [Theory]
    [InlineData("right", "right", "right", false)]
    [InlineData("right", "wrong", "wrong", false)]
    [InlineData("right", "wrong", "right", false)]
    [InlineData("right", "wrong", Step.Refused, false)]
    [InlineData("right", Step.Refused, "right", false)]
    [InlineData("right", "right", "wrong", true)]
    [InlineData("right", "right", Step.Refused, true)]
    [InlineData("right", Step.Refused, "wrong", true)]
    [InlineData(null, "one", "another", true)]
    public void A_difference_from_the_release_fails_unless_it_corrects_that_result(
        string? expected, string released, string actual, bool isFound) =>
        Assert.Equal(isFound, Judge.WithRelease([StepOf(expected, actual)], [StepOf(expected, released)]).Any());

    [Fact]
    public void An_excused_result_must_still_be_that_of_the_release()
    {
        Step[] excused = [StepOf("right", "other") with { IsExcused = true }];
        Assert.Empty(Judge.WithReference(excused));
        Assert.Empty(Judge.WithRelease(excused, excused));
        Assert.Single(Judge.WithRelease(excused, [StepOf("right", "right")]));
    }

    [Theory]
    [InlineData(Step.Refused, false)]
    [InlineData("wrong", true)]
    public void A_call_on_values_that_the_release_misread_may_be_refused(string actual, bool isFound) => Assert.Equal(
        isFound, Judge.WithRelease([StepOf("right", actual) with { MeetsMisreadValues = true }], [StepOf("right", "right")]).Any());

    [Fact]
    public void A_round_that_shares_no_step_with_the_release_fails()
    {
        Step[] steps = [StepOf("right", "right")];
        Assert.Empty(Judge.Uncompared(steps, [StepOf("right", "wrong")]));
        Assert.Single(Judge.Uncompared(steps, [StepOf("ends", "an exception") with { Text = "the program" }]));
    }

    private static Step StepOf(string? expected, string actual) => new(new("program", 1), "call", expected, actual);
}
